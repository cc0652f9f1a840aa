//! `assent console`, on the local node and on a configured ledger.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use assent_sdk::v1;
use assent_testkit::process::{self, Process};
use serde_json::json;

use crate::harness::{World, deadline, eventually};

/// Stops the local node, which `assent` detaches.
struct Home(PathBuf);

impl Drop for Home {
    fn drop(&mut self) {
        if let Ok(pid) = fs::read_to_string(self.0.join(".local/share/assent/node.pid")) {
            let _ = process::signal(pid.trim().parse().unwrap(), "KILL");
        }
    }
}

fn assent(program: &Path, home: &Path, flags: &[&str]) -> Command {
    let mut command = Command::new(program);
    command.env_clear().env("HOME", home).env("BROWSER", home.join("browser")).current_dir(home);
    command.args(flags).args(["console", "--listen", "127.0.0.1:0"]);
    command
}

/// Runs the command with a browser that notes its address; returns the process and the link's code.
async fn open(world: &mut World, flags: &[&str]) -> (Process, String) {
    let home = world.dir.path().to_owned();
    fs::write(home.join("opened"), "").unwrap();
    let command = assent(&world.cluster.commands().binaries().assent, &home, flags);
    let mut console = Process::start_apart(command, "assent", &home.join("console.out"), &home.join("log")).unwrap();
    let link = eventually(|| {
        assert!(console.ended().is_none(), "{}", console.log_tail());
        std::future::ready(fs::read_to_string(home.join("opened")).unwrap().strip_suffix('\n').map(str::to_owned))
    })
    .await;
    assert_eq!(world.printed("Sign in: ").unwrap(), link);
    world.url = world.printed("Console: ").unwrap();
    (console, link.split_once('#').unwrap().1.to_owned())
}

async fn issued_monitors(world: &World) -> usize {
    let request = v1::ListRequest { tenant: "acme".into(), ..Default::default() };
    let all = world.client("operator").credentials(request, deadline()).await.unwrap().credentials;
    all.iter().filter(|credential| credential.role == "monitor").count()
}

#[tokio::test]
async fn it_opens_the_browser_as_the_user_and_issues_one_monitor_where_it_may() {
    let mut world = World::without_console().await;
    let home = Home(world.dir.path().to_owned());
    fs::write(home.0.join("browser"), "#!/bin/sh\necho \"$1\" > \"$HOME/opened\"\n").unwrap();
    fs::set_permissions(home.0.join("browser"), fs::Permissions::from_mode(0o700)).unwrap();

    for (name, monitors) in [("approver", 0), ("admin", 1), ("admin", 1)] {
        let token = format!("keys/{name}.token");
        let (_console, code) = open(&mut world, &["--config", "client.toml", "--token-file", &token]).await;
        let session = world.sign_in_with(json!({"code": code})).await.get("/api/session").await.json;
        assert_eq!((&session["name"], &session["index"]), (&json!(name), &json!(true)));
        assert_eq!(issued_monitors(&world).await, monitors);
    }

    let (_console, code) = open(&mut world, &[]).await;
    let session = world.sign_in_with(json!({"code": code})).await.get("/api/session").await.json;
    assert_eq!(session["roles"], json!(["tenant-admin", "approver", "operator"]));
    assert_eq!([&session["tenant"], &session["subject"]], ["local", "me"]);

    // A hard link, in a directory without the console.
    let program = &world.cluster.commands().binaries().assent;
    let apart = tempfile::tempdir_in(program.parent().unwrap()).unwrap();
    fs::hard_link(program, apart.path().join("assent")).unwrap();
    let missing = assent(&apart.path().join("assent"), &home.0, &[]).output().unwrap();
    assert!(String::from_utf8_lossy(&missing.stderr).contains("assent-console is neither in the same directory"));
}
