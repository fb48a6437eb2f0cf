"""The science code: pure functions of arrays, and small plugin classes (*payloads*) that call them."""
