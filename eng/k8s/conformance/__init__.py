"""Runs the conformance suite of the Gateway API project against the chart."""
