name: Prepare
description: Adds to the Rust image what the scripts do not install themselves.

runs:
  using: composite
  steps:
    - name: Install system packages
      shell: bash
      run: |
        # The checkout belongs to the runner's user, and the container runs as root.
        git config --system --add safe.directory '*'
        apt-get update --quiet=2
        apt-get install --quiet=2 --no-install-recommends zstd
    # With micromamba, the scripts install prebuilt tools instead of compiling them.
    - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
      with:
        init-shell: none
        generate-run-shell: false
        post-cleanup: none
    - name: Install Node.js and Python
      shell: bash
      run: |
        micromamba create --quiet --yes --prefix /opt/languages --channel conda-forge nodejs=26 "python=$(<.python-version)"
        echo /opt/languages/bin >>"$GITHUB_PATH"
