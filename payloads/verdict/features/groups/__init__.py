"""The groups of measurements that make up `payloads.verdict.features.models.Features`."""
