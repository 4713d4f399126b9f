about: ranked matches of two against two, with parties, a queue, bots, spectators and seasons
