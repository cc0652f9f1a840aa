// The colour scheme: "system", "light" or "dark".

import { preference } from "./store.js";

export const theme = preference("theme", "system");

const apply = () => void (document.documentElement.dataset.theme = theme.value);
theme.subscribe(apply);
apply();
