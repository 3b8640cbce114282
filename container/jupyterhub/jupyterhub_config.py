"""A JupyterHub for one class, with a Docker container for each learner. See docs/jupyterhub.md."""

from pathlib import Path

c = get_config()  # noqa: F821 (JupyterHub provides it)

# Only the names in learners.txt can log in. Each learner chooses a password at the first login.
# A password for the whole class would let learners log in as each other.
c.JupyterHub.authenticator_class = "firstuseauthenticator.FirstUseAuthenticator"
c.Authenticator.allowed_users = set(Path("learners.txt").read_text("utf-8").split())
c.Authenticator.allow_all = False
c.Authenticator.allow_existing_users = False
c.FirstUseAuthenticator.create_users = False

# Browsers connect through your HTTPS reverse proxy.
c.JupyterHub.bind_url = "http://127.0.0.1:8000"
# Containers reach the hub's API at this machine's address on Docker's default bridge.
c.JupyterHub.hub_ip = "172.17.0.1"

c.JupyterHub.spawner_class = "dockerspawner.DockerSpawner"
c.DockerSpawner.image = "lock-lab"
c.DockerSpawner.pull_policy = "never"  # you build it, so never fetch another image of that name
c.DockerSpawner.cmd = ["lock-lab-singleuser"]
# The learner's work is in a volume. The container is replaced at each start, to pick up new images.
c.DockerSpawner.volumes = {"lock-lab-{username}": "/home/reader/work"}
c.DockerSpawner.remove = True
# Each notebook's kernel has its own database servers. All chapters at once fit, except on MySQL.
c.DockerSpawner.mem_limit = "4G"
# Closing a notebook's tab leaves its kernel running, so stop it after 20 minutes without a browser.
c.Spawner.args = ["--MappingKernelManager.cull_idle_timeout=1200"]
c.DockerSpawner.extra_host_config = {
    "init": True,  # reaps the database servers of a kernel that was killed
    "cap_add": ["SYS_PTRACE"],  # lets the checker skip the sleeps in a PHP answer
    "shm_size": "512m",  # MySQL keeps its files in memory if there is room, which is much faster
    "pids_limit": 2048,  # stops a runaway answer from using up the machine's processes
}
# A whole class starts its servers in the same minute.
c.Spawner.http_timeout = 180
