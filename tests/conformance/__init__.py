"""Compares the answers of Flamestore with recorded answers of Pyroscope."""
