"""The compatibility layer: what only earlier releases' programs and notebooks use.

`locklab.compat.moved` maps old import paths to the modules in this package.
"""
