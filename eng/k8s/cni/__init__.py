"""The scenario of the CNI plugin."""
