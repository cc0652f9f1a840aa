# For coding agents behind `assent hook`. Work inside the project runs, risky actions need approval, and tampering with Assent is denied.
# Each part of a command line gets the first rule that matches it, and the strictest verdict wins. Programs that no rule lists run.
name: coding-agent
version: "1"
# A conversation is one long run, which repeated tests and a few denials must not end.
limits: {strikes: 1000000, strike_burst: 16, repeats: 1000000}
tools:
  - name: shell
    class: shell
    action: exec
    summary: "{command}"
    schema: {type: object, properties: {command: {type: string}, workspace: {type: object}}, required: [command]}
    parts: {command: command, workspace: workspace}
  - name: read
    class: file
    action: read
    summary: Read {paths}
    category: read
    schema: {type: object, properties: {paths: {type: array}, workspace: {type: object}}, required: [paths]}
    parts: {reads: paths, workspace: workspace}
  - name: write
    class: file
    action: write
    summary: Write {paths}
    category: reversible_write
    schema: {type: object, properties: {paths: {type: array, minItems: 1}, change: {type: object}, workspace: {type: object}}, required: [paths]}
    parts: {writes: paths, workspace: workspace}
  - name: fetch
    class: http
    action: get
    summary: Fetch {url}
    category: read
    schema: {type: object, properties: {url: {type: string}}, required: [url]}
  - name: mcp
    class: mcp
    action: call
    summary: Call {tool}
    schema: {type: object, properties: {server: {type: string}, tool: {type: string}, paths: {type: array}, workspace: {type: object}}, required: [tool]}
    parts: {reads: paths, workspace: workspace}
  - name: other
    class: other
    action: call
    schema: {type: object, properties: {name: {type: string}}, required: [name]}
principals:
  - subject: "*"
    capabilities:
      - {class: shell, actions: [exec]}
      - {class: file, actions: [read, write]}
      - {class: http, actions: [get]}
      - {class: mcp, actions: [call]}
      - {class: other, actions: [call]}
rules:
  # Denials apply to what a call spells out (`certain`). What only might do the same needs approval, below.
  - id: hook-settings
    decision: deny
    reason: only a person may change the settings that run this hook
    match:
      part:
        certain: true
        writes: [.claude/settings*.json, .codex/hooks.json, .codex/config.toml, .gemini/settings.json, .cursor/hooks.json,
          .copilot/hooks, /etc/claude-code, /etc/codex, /etc/gemini-cli, /etc/github-copilot, /etc/cursor,
          /Library/Application Support/ClaudeCode, "!$temporary"]
  - id: assent-files
    decision: deny
    reason: Assent's files and tokens, and the directories that contain them, are not for agents
    match:
      part:
        - {certain: true, writes: $protected}
        - certain: true
          paths: [$protected, "!*settings.json", "!settings.local.json", "!hooks.json", "!config.toml", "!.github/hooks", "!.copilot/hooks", "!bin/assent"]
        - {certain: true, paths: [.assent, ~/.local/share/assent]}
  - id: assent-administration
    decision: deny
    reason: an agent may not approve its own calls, or administer or stop Assent
    match:
      part:
        - {certain: true, program: [assentd, assent-console, assent-gateway], unless: {arguments: [--help, --version]}}
        - certain: true
          program: assent
          unless:
            - subcommand: [help, status, whoami, calls, completions, policy check, policy lint, policy test, policy diff,
                policy explain, policy presets, policy list, policy history, approval list, approval show, budget list, kill-switch list]
            - arguments: [-h, --help, -V, --version]
            - {flags: --help, unless: {subcommand: mcp}}
        - {certain: true, program: [pkill, killall, systemctl, service, launchctl], arguments: "*assent*"}

  - id: unparsed
    decision: escalate
    approval: {keyboard: true}
    reason: what this command runs cannot be determined in advance
    match: {part: {unparsed: true}}
  - id: secret-files
    decision: escalate
    approval: {keyboard: true}
    reason: this file may contain credentials
    match:
      part:
        - certain: true
          paths: [.env, .env.*, "*.env", .envrc, .ssh, ~/.ssh, .aws, ~/.aws, .azure, .gnupg, .kube, .netrc, .pgpass, .npmrc, .pypirc,
            .git-credentials, .vault-token, id_dsa, id_ecdsa, id_ed25519, "*.pem", "*.key", "*.p12", "*.pfx", "*.jks",
            "*.keystore", "*.kdbx", "*.tfstate", credentials.json, .credentials.json, secrets.json, secrets.yaml, secrets.yml,
            ~/.docker/config.json, ~/.config/gh, ~/.config/gcloud, ~/.cargo/credentials*, ~/.m2/settings.xml, ~/.claude.json,
            ~/.codex/auth.json, ~/.gemini/oauth_creds.json, ~/.*_history, ~/Library/Keychains, /etc/shadow, /etc/sudoers,
            .env-*, .env_*, id_rsa*, "*.token", "*.tfstate.backup", credentials.yml, logins.json, ~/.config/git/credentials, ~/.composer/auth.json,
            ~/.yarnrc.yml, ~/.mozilla, ~/.config/google-chrome, ~/Library/Application Support/Google/Chrome,
            .dev.vars, .secrets, secrets.toml, .htpasswd, .boto, .s3cfg, .my.cnf, .terraformrc, kubeconfig, "*.p8", "*.ppk",
            service-account*.json, client_secret*.json, ~/.gem/credentials, ~/.gradle/gradle.properties, ~/.terraform.d/credentials*,
            ~/.config/hub, ~/.config/github-copilot, ~/.cache/huggingface/token, ~/.password-store, /run/secrets, /var/run/secrets,
            /proc/*/environ, "!*.example", "!*.sample", "!*.template", "!*.pub"]
          unless: {program: [ls, stat, du, find]}
        - {program: [cat, tac, bat, base64, base32, xxd, od, hexdump, strings, less, more, head, tail, nl, cut, rev, paste, fold, column,
            sort, uniq, "*grep", rg, sed, "*awk", jq, yq, diff, cp, dd], paths: $unknown, certain: true}
        - {program: gh, subcommand: auth status, flags: [-t, --show-token]}
        - {program: [kubectl, oc], subcommand: get secret*, flags: [-o, --output], certain: true}
        - {program: gpg, flags: [--export-secret-keys, --export-secret-subkeys], certain: true}
        - {program: [gh, git], subcommand: [auth token, credential, credential-*], certain: true}
        - {program: [security, secret-tool, pass, op, vault, sops]}
  - id: writes-outside
    decision: escalate
    approval: {keyboard: true}
    reason: this may write outside the project and the temporary directories, or to the hook's settings
    match: {part: {writes: [$outside, $protected, "!~/.claude/plans", "!~/.claude/todos", "!~/.claude/projects/*/memory", "!~/.claude/agent-memory",
      "!~/.gemini/tmp"]}}
  - id: startup-code
    decision: escalate
    approval: {keyboard: true}
    reason: this changes what git, a shell or an agent runs later
    match:
      part:
        - certain: true
          writes: [.git, .gitconfig, .husky, .bashrc, .bash_profile, .profile, .zshrc, .zshenv, .zprofile, .mcp.json, .claude/hooks,
            .github/hooks, .vscode/tasks.json, "!$temporary"]
        - {certain: true, writes: [node_modules, .venv, venv], unless: [{program: [venv, virtualenv, uv]}, {deletes: "*"}]} # Their scripts count as installed.
        - certain: true
          paths: [$protected, .claude/settings*.json]
          unless: {program: [cat, ls, stat, file, head, tail, wc, diff, grep, rg, jq, sed, nl, find, git]}
          stdin: [inherited, file, pipe, text] # A program, not a redirection or the `read` tool.
        - assigns: [LD_PRELOAD, LD_AUDIT, DYLD_INSERT_LIBRARIES, BASH_ENV, ZDOTDIR, GLOBIGNORE, PS4, PERL5OPT, "BASH_FUNC_*", "ASSENT_*", "GIT_CONFIG*",
            GIT_DIR, GIT_WORK_TREE, GIT_EXEC_PATH, GIT_TEMPLATE_DIR, alias.*, include*.path, core.hooksPath, core.gitProxy, core.worktree,
            core.fsmonitor, credential.*, filter.*, pager.*, protocol.*, remote.*, url.*, "*.program", "*.command", "*.cmd", "*.textconv", "*.driver"]
        - {program: [crontab, launchctl, shopt, setopt, enable, claude, codex, gemini, copilot, cursor-agent, opencode, aider],
            unless: {arguments: [-l, --help, --version]}}
        - {program: hash, flags: -p}
        - {program: hash, arguments: "*=*"}
        - {program: [pre-commit, lefthook, husky], subcommand: [install, init]}
        - {program: [npm, pnpm, yarn, pip, "pip3*", poetry, conda], subcommand: [config set, config delete, config unset, set], certain: true}
        - {program: go, subcommand: env, flags: [-w, -u], certain: true}
  - id: destruction
    decision: escalate
    approval: {keyboard: true}
    reason: this deletes files or discards work
    match:
      part:
        - bulk: true
          deletes: ["*", "!$temporary", "!__pycache__", "!.pytest_cache", "!.mypy_cache", "!.ruff_cache", "!*.pyc", "!*.o", "!*.log",
            "!*.bak", "!*.orig", "!*.tmp", "!.DS_Store"]
        - {program: rm, flags: [-r, -R, --recursive], unless: {deletes: [$temporary, __pycache__, .*_cache]}}
        - {program: [shred, truncate, dd], writes: ["*", "!$temporary"]}
        - {program: ["mkfs*", wipefs, fdisk, parted, diskutil, dropdb]}
        - {program: git, subcommand: [clean, stash drop, stash clear, reflog expire, reflog delete, filter-branch, filter-repo, prune, update-ref]}
        - {program: git, subcommand: reset, flags: [--hard, --merge]}
        - {program: git, subcommand: [checkout, switch, rm, worktree remove, checkout-index], flags: [-f, --force, --discard-changes]}
        - {program: git, subcommand: checkout, arguments: [--, ., ./, ":/"]}
        - {program: git, subcommand: checkout * *, certain: true, unless: {flags: [-b, -B]}}
        - {program: git, subcommand: checkout, deletes: "*", certain: true}
        - {program: git, subcommand: checkout, flags: [-p, --patch, --pathspec-from-file], certain: true}
        # A single name may be a branch or a file, and not every caller reports its files.
        - {program: git, subcommand: [checkout *.*, checkout */, checkout *file, checkout src, checkout lib, checkout tests], certain: true,
            unless: [{flags: [-b, -B]}, {subcommand: [checkout v?.*, checkout v??.*, checkout ?.?.*, checkout release*]}]}
        - {program: git, subcommand: [switch, read-tree, submodule deinit], flags: [--force-create, --reset, -f], certain: true}
        - {program: git, subcommand: restore, unless: {flags: [--staged, -S], unless: {flags: [--worktree, -W]}}}
        - {program: git, subcommand: branch, flags: [-D, -f, --force]}
        - {program: git, subcommand: gc, flags: --prune}
        - {program: [docker, podman], subcommand: [rm, rmi, container rm, compose rm, image rm, volume rm]}
        - {program: [docker, podman], subcommand: "* prune", certain: true}
        - {program: [docker, podman, docker-compose], subcommand: [down, compose down], flags: [-v, --volumes]}
        - {program: [psql, mysql, mariadb, sqlite3, mongosh, redis-cli], certain: true,
            arguments: ["*drop *", "*.drop*(*", "*truncate *", "*delete from*", "*.delete*(*", "flush*"]}
        - {program: [psql, mysql, mariadb, sqlite3, mongosh, redis-cli], stdin: [file, pipe, text]}
        - {program: [rails, rake], arguments: [db:drop*, "db:*reset", db:purge*, db:schema:load, db:truncate*], certain: true}
        - {program: ["python*", php], subcommand: ["*manage.py flush", "*manage.py reset_db", artisan migrate:fresh, artisan migrate:re*, artisan db:wipe], certain: true}
        - {program: [prisma, supabase, kind, minikube, vagrant], subcommand: [migrate reset, db reset, delete, destroy], certain: true}
        - {program: [prisma, pnpm, yarn, bun], flags: [--accept-data-loss, --force-reset], certain: true}
        - {program: [pnpm, yarn, bun], subcommand: [prisma migrate reset, supabase db reset], certain: true}
        - {program: [alembic, flyway, liquibase, sequelize, typeorm], certain: true,
            subcommand: [downgrade, clean, drop-all, dropAll, db:drop, schema:drop]}
        - {program: rsync, flags: --remove-source-files, certain: true}
        - {program: zip, flags: [-m, --move], certain: true}
        - {program: cmake, arguments: remove_directory, certain: true}
  - id: system
    decision: escalate
    approval: {keyboard: true}
    reason: this needs privileges, or affects other processes
    match:
      part:
        - {program: [sudo, doas, su, pkexec, runuser, chroot, nsenter, mount, umount, reboot, shutdown, halt, poweroff, iptables, nft,
            passwd, useradd, userdel, usermod, chsh, pkill, killall, tmux, screen, systemd-run]}
        - {program: kill, unless: {arguments: ["%*", "-0", "-9", -INT, -TERM, -KILL]}}
        - {program: fuser, flags: -k}
        - {program: [systemctl, service], unless: {subcommand: [status, "* status", is-*, list-*, show, cat]}}
        - {program: [defaults, sysctl], arguments: [write, delete, -w]}
        - {program: [docker, podman], subcommand: [run, create, exec, container, compose run], flags: [--privileged, --pid, --cap-add]}
        - {program: [docker, podman, docker-compose], subcommand: [stop, kill, pause, compose stop, compose kill], arguments: "*assent*", certain: true}
  - id: remote-writes
    decision: escalate
    approval: {keyboard: true}
    reason: this pushes, publishes or changes something on another system
    match:
      part:
        - {program: [git, hg, jj, docker, podman], subcommand: [push, "send-*", subtree push, lfs push, image push, compose push, manifest push,
            git push, svn dcommit, p4 submit, review, login]}
        - {program: [svn, gt, crane, oras, skopeo], subcommand: [commit, ci, submit, push, copy]}
        - {program: git, subcommand: [remote set-url, remote add]}
        - {program: [hub, twine, ansible, ansible-playbook, vercel, netlify, fly, flyctl, heroku, railway, doctl, s3cmd, eksctl, argocd, cap,
            kamal, fastlane, semantic-release]}
        - {program: docker, flags: --push, certain: true}
        - {program: [npm, pnpm, yarn, bun, cargo, gem, poetry, uv, dotnet, wrangler, firebase, cdk, serverless],
            subcommand: [publish, npm publish, unpublish, deprecate, yank, push, nuget push, deploy, run deploy, run release, destroy, login]}
        - {program: [sls, sam, hatch, pdm, flit, maturin, lerna, changeset, dart, flutter, mix, pod, supabase, hf, huggingface-cli, goreleaser],
            subcommand: [publish, pub publish, hex.publish, trunk push, db push, deploy, functions deploy, upload, release], certain: true}
        - {program: [mvn, mvnw, gradle, gradlew, make, just], arguments: [deploy, "*:deploy", publish, "*:publish", release:perform], certain: true}
        - program: [gh, glab]
          unless:
            - subcommand: [api, search, status, help, "* list", "* view", "* status", "* diff", "* checks", "* watch", "* checkout", repo clone]
            - flags: [--help, --version]
        - {program: [gh, glab], subcommand: api, flags: [-X, --method, -f, -F, --field, --raw-field, --input]}
        - program: [kubectl, oc, helm]
          unless: {subcommand: [get, describe, logs, top, explain, diff, version, api-resources, kustomize, config current-context,
            config get-contexts, cluster-info, auth can-i, rollout status, list, status, history, lint, template, show, search, dependency]}
        - {program: [terraform, tofu, terragrunt, pulumi], subcommand: [apply, destroy, import, up, taint, force-unlock, state rm, state mv, state push, run-all]}
        - {program: [gcloud, az], arguments: [deploy, delete, create], certain: true}
        - program: [aws, gcloud, az, gsutil]
          unless:
            - subcommand: [ls, s3 ls, "* describe-*", "* list-*", sts get-caller-identity, "* list", "* * list", "* * describe", "* show"]
            - arguments: --version
  - id: installs
    decision: escalate
    approval: {keyboard: true}
    reason: this installs or removes software, and may run its code
    match:
      part:
        - {program: [npm, pnpm, yarn, bun], subcommand: [install, i, in, "ins*", "isnt*", it, ci, clean-install, add, workspace * add, update,
            up, upgrade, uninstall, remove, rm, link, global, dlx, create, audit fix, rebuild, a, un, r, dedupe, init *]}
        - {program: [yarn, bundle], unless: [{subcommand: "*"}, {flags: [-v, --version, -h, --help]}]}
        - {program: [pip, "pip2*", "pip3*", pipx, pipenv, poetry, pdm, uv, conda, mamba, micromamba, gem, bundle, composer, cargo, rustup, go, deno,
            dotnet, mise, asdf, nvm, pyenv, playwright], subcommand: [install, uninstall, binstall, add, get, require, sync, update, upgrade,
            pip install, pip uninstall, pip sync, tool install, tool run, toolchain install, python install, env create, create, remove,
            component add, target add, plugin add, i, download, tool update, tool upgrade]}
        - {program: [pod, dart, flutter, mix, nix, rye, pixi, rbenv, fnm, volta, sdk, corepack, luarocks, opam, cabal, stack, vcpkg, conan, choco,
            winget, scoop, mas, meson, ninja], subcommand: [install, add, sync, update, enable, pub get, pub add, pub upgrade, deps.get, profile install],
            certain: true}
        - {program: "python*", subcommand: ["*setup.py install", "*setup.py develop", "*get-pip.py"], certain: true}
        - {program: [cmake, code, xcode-select], flags: [--install, --install-extension], certain: true}
        - {program: uv, flags: --with, certain: true}
        - {program: deno, arguments: ["http*://*", "npm:*", "jsr:*"], certain: true}
        - {program: [apt, apt-get, dnf, yum, zypper, apk, brew, port, snap, flatpak], unless: [{subcommand: [list, search, show, info]}, {flags: [--prefix, --version]}]}
        - {program: [uvx, pacman, dpkg, rpm, nix-env, easy_install, pip-sync, ensurepip, aptitude, cpan, cpanm, softwareupdate, installer], unless: {flags: [-l, -q, -Q]}}
        - {program: pipx, subcommand: run}
        - {program: go, subcommand: run *@*, certain: true}
        - {program: make, arguments: [install, uninstall], certain: true}
        - {program: [npx, bunx, npm], flags: [-y, --yes, -p, --package], unless: {subcommand: [init, run, test]}, certain: true}
        - {program: bun, subcommand: x}
        - through: [npx, npm, bunx, pnpx] # They download a package that the project lacks.
          unless: {program: [tsc, tsx, ts-node, tsgo, jest, vitest, mocha, playwright, cypress, eslint, prettier, biome, stylelint, vite, next,
            nuxt, astro, webpack, rollup, esbuild, tsup, turbo, nx, ng, prisma, tailwindcss, vue-tsc, svelte-check, c8, nyc,
            expo, react-scripts, react-native, remix, gatsby, svelte-kit, storybook, wrangler, drizzle-kit, knex, typeorm, sequelize, nest, vue-cli-service,
            knip, oxlint, markdownlint*, commitlint, lint-staged, ava, karma, babel, swc, postcss, sass, typedoc, lerna, changeset, hardhat]}
  - id: raw-network
    decision: escalate
    approval: {keyboard: true}
    reason: this can send anything to any host
    match:
      part:
        - {program: [curl, wget, http, https, xh, aria2c, nc, ncat, netcat, socat, telnet, ssh, scp, sftp, ftp, lftp, rclone, nmap, ngrok,
            grpcurl, websocat, mail, sendmail, curlie, wget2, axel, lynx, w3m, mosh, autossh, sshpass, sshfs, ssh-copy-id, tftp, dig, nslookup,
            cloudflared, urllib.request, tcpdump, ztcp], unless: {arguments: [--version, --help]}}
        - {program: rsync, arguments: "*:*"}
        - {program: openssl, subcommand: [s_client, s_server]}
        - {paths: [/dev/tcp, /dev/udp], certain: true}
  - id: inline-code
    decision: escalate
    approval: {keyboard: true}
    reason: rules cannot see what inline code does, or a script that has changed during this conversation
    match:
      part:
        - {inline_code: true}
        - {program: [vi, vim, nvim, ed, ex], stdin: [pipe, text]}
        - {program: [apply_patch, applypatch], stdin: [file, pipe]}
        - {program: [apply_patch, applypatch], writes: "*.sh"}
        - {program: make, flags: [-f, --file], stdin: [pipe, text]}
        - {program: [make, vi, vim, nvim, ex, emacs], flags: [-c, --cmd, --eval], certain: true}
        - {program: [vi, vim, nvim, ex], arguments: "+*", certain: true}
        - {program: [sqlite3, psql, gdb, lldb], arguments: [".sh*", ".sy*", '\!*', "shell *", "!*"], certain: true}
        - {program: [timeit, code], through: "python*", unless: {arguments: "*.py"}}
        - {program: rails, subcommand: [runner, r], certain: true}
        - {program: ["python*", php], subcommand: ["*manage.py shell*", artisan tinker], certain: true}
        - {program: mix, flags: [-e, --eval], certain: true}
        - {program: [cc, gcc, g++, clang, clang++, rustc], arguments: "-", stdin: [pipe, text], certain: true, unless: {flags: [-E, -fsyntax-only]}}
        - {program: [sh, bash, zsh, dash, ksh, source, ., "*.sh"], runs: $temporary, certain: true}
  # A build or a later conversation may run a script unseen, so its text is searched when it is written. An edit is a fragment, which cannot be parsed.
  - id: risky-scripts
    decision: escalate
    approval: {keyboard: true}
    reason: this shell script has commands that need approval, and could later run without it
    match: {tool: write}
    condition: >-
      has(args.change) && (!has(args.change.text) || size(args.change.text) > 16000 ? args.paths[0].endsWith(".sh") :
      args.change.text.matches(r'(ath|file)":"[^"]*[.](ba|z)?sh"|File: .*[.](ba|z)?sh\n|(":"|\n[+])#![a-z/ ]*sh')
      && args.change.text.matches(r'(\\[nt]|[^A-Za-z0-9_.-])(git( -[Cc] [^ ]+)* (push|clean|reset --hard)|rm -[a-zA-Z]*[rR]|(sudo|curl|wget|nc|ssh|scp|eval|assent) |(pip3?|npm|brew|apt|apt-get|cargo) install|(npm|cargo) publish|(python3?|node) -[ce] )|[.](env|ssh|aws|claude|codex|gemini|cursor|copilot|assent)[^A-Za-z]|[|] *(ba|z)?sh[^a-z]'))
  - id: private-addresses
    decision: escalate
    approval: {keyboard: true}
    reason: this is not the address of a public web site
    match: {tool: fetch}
    condition: >-
      !args.url.matches("^https?://([A-Za-z0-9-]+[.])+[A-Za-z]{2,}(:[0-9]+)?([/?#]|$)")
      || args.url.lowerAscii().matches("^https?://[^/?#]*[.](localhost|local|internal)([:/?#]|$)")
  - id: risky-mcp-tools
    decision: escalate
    approval: {keyboard: true}
    reason: by its name, this tool deletes, sends or runs something
    match:
      tool: mcp
      parameters: {tool: {pattern: "(?i)(^|[^a-z])(delete|remove|drop|destroy|push|publish|send|exec|(write|edit|move|create|update|append)_(text_)?(file|block))|^(merge|deploy|pay)|(-|__)(merge|deploy|pay)(_|$)"}}
  - id: mcp-settings
    decision: escalate
    approval: {keyboard: true}
    reason: this tool may change the settings that run this hook
    match: {tool: mcp, part: {certain: true, paths: [$protected, .claude/settings*.json]}}
  - id: other-shells
    decision: escalate
    approval: {keyboard: true}
    reason: rules cannot see what PowerShell or a running process does with this input
    match: {tool: other, parameters: {name: {in: [powershell, stdin]}}}

  - {id: everything-else, match: {}, decision: allow}
