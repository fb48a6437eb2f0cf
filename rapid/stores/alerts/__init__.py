"""The record of each alert from firing to resolution, of silences, and of the state of the night."""
