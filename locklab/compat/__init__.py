"""Keeps the names of earlier releases working. The code that only they use is in `lockcompat`.

aliases      maps old import paths and names to the current ones; the entries are in aliases.toml
cached_toml  reads that file quickly
moved        the import hook that applies `aliases`
options      abbreviated command-line options
"""
