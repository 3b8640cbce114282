# Runs the tests on every stack, and those that follow other projects' releases.
# GitHub disables a scheduled workflow after 60 days without activity in a public repository,
# so the workflows that check and publish changes have no schedule.
name: weekly

on:
  schedule:
    - cron: "43 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml
    with:
      tier: all
