about: chess for two players, with spectators and a clock
