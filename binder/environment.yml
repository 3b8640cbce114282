# Binder's copy of ../environment.yml, because Binder ignores the root folder when binder/ exists.
# It omits `--editable .`, because pip runs in the folder of this file. Instead, postBuild installs
# Lock Lab. A test checks that the two files agree in everything else.
name: lock-lab
channels:
  - conda-forge
  - nodefaults
dependencies:
  - python=3.14  # conda-forge has no Matplotlib for 3.15 yet
  - pip
  # Jupyter and the notebook tests
  - jupyterlab>=4.4
  - notebook>=7.4
  - ipykernel>=6.29
  - ipywidgets>=8.1
  - anywidget>=0.9
  - nbclient>=0.10
  - nbformat>=5.10
  - nbval>=0.11
  - pytest>=9.0
  - pytest-timeout>=2.4
  # Runtime libraries
  - cloudpickle>=3.1
  - h11>=0.16
  - greenlet>=3.5.6
  - matplotlib-base>=3.10  # without Qt, which would double the download
  - mistune>=3.1
  - numpy>=2.0
  - psycopg>=3.2
  - pygments>=2.18
  - pymysql>=1.1,<1.3
  # Servers
  - redis-server>=7.0  # Linux and macOS only: on Windows delete this line
  - postgresql>=16
  # conda-forge can be months behind on these. The versions are those of requirements.lock.
  - pip:
      - redis==8.2.1
      - hiredis==3.5.0
      - fakeredis==2.42.1
      - lupa==2.9  # optional dependency of fakeredis, needed for Lua scripts
      - sqlglot==30.44.0
