"""Judge stored exposures: at their arrival, and later with hindsight."""
