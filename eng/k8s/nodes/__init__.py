"""The scenario on two nodes."""
