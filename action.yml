name: Lock Lab
description: Find race conditions by checking the interleavings of your program's Redis commands and SQL statements.
branding:
  icon: lock
  color: blue
inputs:
  worker:
    description: Command that runs one worker, such as "php worker.php", or a request such as "POST /orders item=7", which needs --app in the options unless the application is Laravel
    required: true
  sql:
    description: SQL file with the schema and initial rows, such as schema.sql
    default: ""
  options:
    description: Additional options for `locklab explore`, such as "--check mutual-exclusion --pauses 0"
    default: ""
runs:
  using: composite
  steps:
    # The runner's own Python may be too old, but it stays on PATH for the workers.
    - id: python
      uses: actions/setup-python@v7
      # It has no build for some containers, whose python3 is then used.
      continue-on-error: true
      with:
        python-version: "3.15"
        update-environment: false
    - shell: bash
      # Inputs are passed as environment variables to prevent shell injection.
      env:
        CHECKER_PYTHON: ${{ steps.python.outputs.python-path || 'python3' }}
        WORKER: ${{ inputs.worker }}
        SQL: ${{ inputs.sql }}
        OPTIONS: ${{ inputs.options }}
      run: '"$GITHUB_ACTION_PATH/container/action.sh"'
    - uses: actions/upload-artifact@v7
      if: failure()
      with:
        name: lock-lab
        path: ${{ runner.temp }}/lock-lab
        # In a matrix build, another failed job may have uploaded an artifact with this name.
        overwrite: true
