"""HTTP utilities: the client, the server that each of our processes runs, health endpoints and access control."""
