# Builds and tests the Binder, offline workbook and checker images. It runs weekly, because Binder
# resolves its conda packages on every build and can break without a change to this repository.
# Started on a release's tag, it also publishes the checker under that version.
name: images

on:
  schedule:
    - cron: "17 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  test:
    uses: ./.github/workflows/test.yml

  binder:
    runs-on: ubuntu-26.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - run: pip install jupyter-repo2docker==2026.12.0
      - run: repo2docker --no-run --image-name lock-lab-binder .
      - run: docker run --rm lock-lab-binder python -m labkit
      - run: docker run --rm lock-lab-binder pytest --nbval notebooks

  container:
    runs-on: ubuntu-26.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: docker build --file container/Containerfile --tag lock-lab .
      - run: docker run --rm --network none lock-lab python -m labkit
      - run: docker run --rm --network none lock-lab pytest --nbval notebooks
      - run: docker run --rm --network none -v work:/home/reader/work lock-lab lock-lab-singleuser --version
      - run: docker run --rm -v work:/home/reader/work lock-lab test -f ../work/my-notebooks/00-start-here.ipynb

  # Smoke-test the checker image on a PHP example before the next job publishes it.
  checker:
    runs-on: ubuntu-26.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: docker build --file container/checker.Containerfile --tag lock-lab-checker .
      - run: >
          docker run --rm --cap-add SYS_PTRACE -v "$PWD/examples/php":/app lock-lab-checker explore
          "php phpredis.php" --set balance=100 --check mutual-exclusion --pauses 0
      - name: A release's tag must match its version
        if: github.ref_type == 'tag'
        run: test "$(docker run --rm lock-lab-checker --version)" = "locklab ${GITHUB_REF_NAME#v}"
      - run: docker save lock-lab-checker | gzip > checker.tar.gz
      - uses: actions/upload-artifact@v7
        with:
          name: checker
          path: checker.tar.gz

  publish-checker:
    needs: [test, checker]
    runs-on: ubuntu-26.04
    timeout-minutes: 15
    # This is a separate job so that no repository code runs with write permission.
    permissions:
      packages: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: checker
      - env:
          TOKEN: ${{ github.token }}
          ACTOR: ${{ github.actor }}
          REPOSITORY: ${{ github.repository }}
        run: |
          image="ghcr.io/${REPOSITORY,,}"
          docker load --input checker.tar.gz
          docker tag lock-lab-checker "$image"
          docker login ghcr.io --username "$ACTOR" --password-stdin <<<"$TOKEN"
          if [[ $GITHUB_REF_TYPE == tag ]]; then
            docker tag lock-lab-checker "$image:${GITHUB_REF_NAME#v}"
          fi
          docker push --all-tags "$image"
