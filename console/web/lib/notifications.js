// The browser's own notifications. They are off until the person turns them on, and never contain arguments.

import { withBase } from "./base.js";
import { listen } from "./events.js";
import { plainText } from "./invisible.js";
import { navigate } from "./router.js";
import { preference } from "./store.js";

export const notifications = preference("notifications", "off");

export const notificationsOn = () => notifications.value === "on" && globalThis.Notification?.permission === "granted";

/** Asks for the browser's permission. The error says what to do if it is refused. */
export async function enableNotifications() {
  if (!globalThis.Notification) throw new Error("This browser has no notifications. Use a webhook, Slack or Teams.");
  if ((await Notification.requestPermission()) !== "granted") {
    throw new Error("The browser blocks notifications from the console. Allow them in the site settings.");
  }
  notifications.set("on");
}

/** @param {{ id: string, title: string, text: string, path: string }} notice */
function show({ id, title, text, path }) {
  if (!notificationsOn()) return;
  try {
    // The tag merges the copies from several tabs.
    const body = text.split("\n").map(plainText).join("\n");
    const notification = new Notification(plainText(title), { body, tag: id, icon: withBase("/assets/logo.svg") });
    notification.onclick = () => {
      focus();
      navigate(path);
      notification.close();
    };
  } catch {
    // Phones grant the permission, but show notifications only from a service worker.
    notifications.set("off");
  }
}

listen("notice", show);
