# The environment for conda and Binder. `python3 lab.py` does not use it.
# Binder ignores the root folder when binder/ exists, so both have a copy. A test checks that the
# copies are identical and match pyproject.toml.
name: lock-lab
channels:
  - conda-forge
  - nodefaults
dependencies:
  - python=3.12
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
  # Runtime libraries
  - redis-py>=8.0,<8.3  # the package that Python imports as redis
  - hiredis>=3.2
  - h11>=0.16
  - fakeredis>=2.40,<2.42
  - lupa>=2.4  # optional dependency of fakeredis, needed for Lua scripts
  - greenlet>=3.2
  - matplotlib>=3.10
  - numpy>=2.0
  - prometheus_client>=0.20
  - psycopg>=3.2
  - pymysql>=1.1,<1.3
  - sqlglot>=30.41,<31
  # Servers
  - redis-server>=7.0  # Linux and macOS only: on Windows delete this line
  - postgresql>=16
