# Tests the website and then publishes it, by default at https://OWNER.github.io/REPOSITORY/.
# Before the first run, select Settings > Pages > Source > GitHub Actions.
name: pages

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: pages

defaults:
  run:
    shell: bash

jobs:
  # Only the tests of the site and the browser, with locked packages on a stable Debian, so that a
  # new release of Laravel or a problem on another platform cannot keep a course from being published.
  test:
    runs-on: ubuntu-26.04
    container:
      image: python:3.15-bookworm
      options: --init
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$PWD"
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - run: .ci/install website
      - run: >-
          python3 lab.py test --full tests/browser
          tests/lockcourse/publish/book tests/lockcourse/publish/browser tests/lockcourse/publish/site

  build:
    runs-on: ubuntu-26.04
    timeout-minutes: 15
    permissions:
      contents: read
      pages: read
    steps:
      # Provides the site's URL, and fails early if Pages is not enabled.
      - id: pages
        uses: actions/configure-pages@v6
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      # Bundles Python, PostgreSQL and the editor for the browser.
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      # Some bug pages are computed on MariaDB. lab.py installs PostgreSQL itself.
      - run: sudo apt-get update -qq && sudo apt-get install -y -qq --no-install-recommends mariadb-server-core
      # The Binder and source links come from GITHUB_SERVER_URL and GITHUB_REPOSITORY, which the runner
      # sets. LABKIT_SITE_URL enables the 404 page and the link preview images.
      - run: python3 lab.py site
        env:
          LABKIT_SITE_URL: ${{ steps.pages.outputs.base_url }}
      # lab.py site only warns if it has to leave out the Run buttons. Do not publish such a site.
      - run: test -f _site/run/session.js
      - uses: actions/upload-pages-artifact@v5
        with:
          path: _site

  publish:
    needs: [test, build]
    runs-on: ubuntu-26.04
    timeout-minutes: 10
    # This is the only job with write permissions, so it runs no code from the repository.
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.published.outputs.page_url }}
    steps:
      - id: published
        uses: actions/deploy-pages@v5
