"""Settle the nights that are marked as due: renew all results that depend on several exposures."""
