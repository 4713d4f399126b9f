/** The numbers of frames, as docs/games/protocol.md has them. */
export const enum F {
  Hello = 1, Welcome = 2, Disconnect = 3, Eject = 4, Heartbeat = 5, Acknowledged = 6, Return = 7, Returned = 8, Token = 9, Move = 10,
  Call = 11, Reply = 12, Refused = 13, State = 14, Schema = 15, InterestOpened = 16, Called = 17, Answer = 18, Declare = 19, Undeclare = 20,
  Ground = 21, CaughtUp = 22, Draining = 23, Moving = 24, Aliases = 25, AliasesTaken = 26, Heirs = 27, Adopted = 28, Probe = 29, Small = 109,
  Invite = 30, Visit = 31, Intervals = 32, InputsWait = 33,
  Latest = 110, SetLatest = 111, Updates = 112, Done = 113, LatestDone = 114, Ping = 115, Pong = 116, Values = 118, LatestBatch = 119, Update = 120,
  Set = 121, Leave = 132, Location = 140, Enter = 143, LeaveOwner = 161, EnterOwner = 173, AddInterest = 200, RemoveInterest = 203,
  InterestDone = 204, Follow = 205,
}
