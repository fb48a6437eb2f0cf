# Another processor may round a few simulated pixels differently.
default: {rel: 0.005, abs: 0.001}
