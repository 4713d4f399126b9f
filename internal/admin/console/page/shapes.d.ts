// Code generated from the Go types by go test ./internal/admin/console -run TestTypes -update. DO NOT EDIT.

export type AIPanic = {
  time: string
  handler: string
  class?: string
  object?: string
  error?: string
}

export type AIProcess = {
  id: string
  name?: string
  objects: number
  classes: ClassCount[]
  report?: AIReport
  build?: string
  schema?: string
  newest?: boolean
}

export type AIReport = {
  ticks: number
  late_ticks: number
  panics: number
  slow: SlowHandler[]
  faults: AIPanic[]
  retries?: AIRetries[]
}

export type AIRetries = {
  cause: string
  count: number
}

export type AIRole = {
  role: string
  active: Process | null
  waiting: Process[]
}

export type AIs = {
  ais: AIProcess[]
  silent?: Silent[]
}

export type Account = {
  id: string
  name: string
  created: string
  roles: string[]
  password: boolean
  devices: Device[]
  ban?: Ban
  sessions: number
  mute?: Mute
  character?: string
  logins?: ExternalLogin[]
  warning?: string
}

export type AccountDeletion = {
  account: Account
  objects: Seen[]
  deleted: boolean
  messages?: Message[]
  scores?: number
  spared: SparedObject[]
  references: Reference[]
  unsearched: string[]
  kept_texts?: KeptText[]
  progress?: DeletionProgress
  seen?: string
}

export type AccountExport = {
  exported: string
  account: Account
  objects: ExportedObject[]
  messages?: Message[]
  receipts?: ExportedObject[]
  scores?: Score[]
  set_aside?: unknown[]
  ledger?: unknown[]
  stored?: StoredForm
}

export type AccountList = {
  accounts: Account[]
  next: string
  skipped?: string[]
}

export type AccountObjects = {
  objects: Seen[]
}

export type AccountRef = {
  id: string
  name: string
}

export type Action = {
  name: string
  message?: boolean
  type: Type | null
}

export type AddCounts = {
  added: number
  had: number
  at_limit: number
  failed: number
}

export type AddRequest = {
  once: string
  add: string[]
  dry_run?: boolean
  class?: string
  zone?: string
  field?: string
  value?: string
  after?: string
}

export type AddedToMany = AddCounts & {
  left_out: LeftOut[]
  next?: string
  dry_run?: boolean
}

export type AddedToOne = {
  object: ObjectRef
  had: boolean
  changes: string[]
  dry_run?: boolean
}

export type Agent = {
  id: string
  address: string
  sessions: number
  unreachable?: boolean
}

export type AuditEntry = {
  id: string
  time: string
  operator: string
  address: string
  action: string
  target: string
  old?: unknown
  new?: unknown
  outcome: Outcome
  error?: string
  name?: string
}

export type AuditLog = {
  entries: AuditEntry[]
  next?: string
}

export type Author = {
  kind: string
  id: string
  handler?: string
  caller?: string
  account?: string
  name?: string
  text: string
}

export type BackupStatus = {
  every_seconds: number
  last?: string
  age_seconds: number
  failing?: boolean
  upload?: UploadStatus
}

export type Ban = {
  reason: string
  until?: string
}

export type Below = ObjectRef & {
  parent: string
  kept: boolean
}

export type Board = {
  name: string
  entries: number
  closed: boolean
}

export type Boards = {
  boards: Board[]
  next?: string
}

export type CallRequest = {
  field: string
  args?: unknown
  seen?: string
}

export type Called = {
  result: Value
  waiting?: boolean
}

export type Change = {
  id: string
  time: string
  kind: string
  object: string
  class: string
  name?: string
  location?: string
  field?: string
  old?: unknown
  new?: unknown
  hidden?: Hidden
  cause: string
  by: Author
  key?: string
  merged?: boolean
}

export type Changed = {
  object: ObjectRef
  old: Record<string, Value>
  new: Record<string, Value>
}

export type ChangedMessages = {
  messages: Message[]
  skipped: SkippedMessage[]
}

export type Class = {
  name: string
  parents: string[]
  stored: boolean
  traits?: string
  fields: ClassField[]
  actions?: Action[]
}

export type ClassCount = {
  class: string
  objects: number
}

export type ClassField = {
  name: string
  kind: string
  keywords: string[]
  hidden?: Hidden
  type: Type | null
  reply?: Type
  default?: unknown
  settable?: boolean
  operator?: Role
}

export type ClientSchema = {
  fingerprint: string
  current: boolean
  sessions: number
}

export type ClientSchemas = {
  schemas: ClientSchema[]
  silent?: Silent[]
}

export type Container = {
  id: string
  class: string
  name?: string
  parent?: string
  zone: number
  objects: number
  grid?: MapGrid
  doors: MapDoor[]
  zones: MapZone[]
  paged?: boolean
  reasons?: Record<string, number[]>
}

export type Cost = {
  updates: number
  bytes: number
  delivered: number
}

export type Costs = {
  seconds: number
  fields: FieldCost[]
  zones: ZoneCost[]
  silent?: Silent[]
}

export type DaemonStatus = {
  id: string
  name: string
  bus: string
  agents: Agent[]
  state: State
  reason?: string
  roles: string[]
  hosts: Hosts[]
  cpu: number
  release: string
  dev?: boolean
  level?: number
  speaks?: { oldest: number; newest: number }
  not_renewed?: string
  shards?: ShardStatus[]
  standbys?: number[]
  database?: DatabaseStatus
  no_database?: string
  slow_database?: number
  pools?: string[]
  failed_starts?: FailedStart[]
  backup?: BackupStatus
}

export type DatabaseState = string

export type DatabaseStatus = {
  engine: string
  state: DatabaseState
  reason?: string
  lag_seconds: number
  unwritten: number
}

export type DeletionProgress = {
  next: string
  objects: number
  ledger?: string
}

export type Device = {
  name: string
  expires: string
}

export type DrainRequest = {
  for?: string
  to?: string
}

export type Draining = {
  daemon: string
  draining: boolean
  players: number
  until?: string
}

export type Error = {
  error: string
  field?: string
}

export type ExportedClass = {
  was?: string
  persistent?: boolean
  fields: Record<string, ExportedField>
}

export type ExportedField = {
  type: string
  was?: Record<string, string>
  default?: unknown
}

export type ExportedObject = {
  id: string
  class: string
  fields: Record<string, unknown>
  location?: string
  generated?: number[]
}

export type ExternalLogin = {
  issuer: string
  subject: string
  linked?: string
}

export type Eyes = {
  session: Session
  interests: Interest[]
  zones: OpenZone[]
  objects: Sighted[]
}

export type FailedStart = {
  role: string
  attempts: number
  last: string
  retries: boolean
  pending?: boolean
  error?: string
}

export type Fate = string

export type Field = Value & {
  name: string
}

export type FieldCost = {
  class: string
  field: string
  cost: Cost
}

export type Found = {
  objects: Listed[]
  next?: string
  skipped?: string[]
  silent?: Silent[]
}

export type FreedLogins = {
  accounts: string[]
}

export type Gain = {
  net: number
  changes: number
  largest: Change
}

export type Gains = {
  since: string
  until: string
  net: number
  objects: Gain[]
  silent?: Silent[]
  source?: string
  missing?: string[]
  next?: string
  read?: number
}

export type Hidden = string

export type History = {
  oldest: string
  now: string
  changes: Change[]
  more: boolean
  silent?: Silent[]
}

export type Hosts = {
  partitions: number[]
  objects: number
  unwritten: number
}

export type Interest = {
  handle: number
  kind: string
  by: string
  parent?: string
  zones?: number[]
  follows?: string
  opening: boolean
  text: string
}

export type KeptSample = {
  object: string
  value: string
}

export type KeptText = {
  class: string
  field: string
  examples: KeptSample[]
}

export type Kick = {
  player: string
  text?: string
}

export type Ledger = {
  entries: LedgerEntry[]
  next?: string
  oldest?: string
  keep: string
  fields: string[]
  reached?: string
}

export type LedgerEntry = Change & {
  amount?: number
  others?: ObjectRef[]
}

export type LeftOut = ObjectRef & {
  reason: string
}

export type Listed = ObjectRef & {
  live: boolean
  parent?: string
  zone: number
  children: number
  fields?: Field[]
  seen?: string
}

export type LoggedIn = {
  token: string
  expires: string
  operator: Operator
}

export type Login = {
  name: string
  password: string
}

export type Maintenance = {
  on: boolean
  reason?: string
  until?: string
  staff: AccountRef[]
  silent: Silent[]
}

export type MapDoor = {
  name: string
  from: number
  parent: string
  zone: number
  see: boolean
}

export type MapGrid = {
  start: number
  cols: number
  rows: number
  cell: number
  radius: number
}

export type MapObject = {
  id: string
  class: string
  name?: string
  zone: number
  x?: number
  y?: number
  owner?: string
}

export type MapObjects = {
  time: string
  parent: string
  total: number
  objects: MapObject[]
  silent?: Silent[]
}

export type MapZone = {
  zone: number
  objects: number
  owned: number
  watchers: number
  updates: number
  bytes: number
  phase?: string
  held?: boolean
}

export type Member = {
  name: string
  type: Type | null
}

export type Message = {
  id: string
  kind: string
  target: ObjectRef
  args?: unknown
  hidden?: Hidden
  sent?: string
  due: string
  sender?: string
  handler?: string
  account?: string
  state?: string
  tries?: number
  next?: string
  error?: string
  seen?: string
}

export type MessageFate = string

export type Messages = {
  messages: Message[]
  next?: string
}

export type MessagesRequest = {
  ids: string[]
  state?: string
  seen?: string[]
}

export type Mute = {
  reason: string
  until?: string
}

export type Muted = {
  id: string
  name: string
  mute?: Mute
  silent: Silent[]
}

export type NewAccount = {
  name: string
  password: string
  roles?: string[]
}

export type NewBan = {
  reason: string
  for: string
}

export type NewMaintenance = {
  reason: string
  until: string
  players?: string[]
}

export type NewMute = {
  reason: string
  for: string
}

export type NewName = {
  name: string
}

export type NewNote = {
  text: string
}

export type NewPassword = {
  password: string
}

export type NewResetCode = {
  for?: string
}

export type Object = ObjectRef & {
  live: boolean
  saved: Saved
  version?: string
  row?: number
  parent?: ObjectRef
  zone: number
  children: number
  owner?: string
  ai?: string
  partition: number
  shard: number
  daemon: string
  fields: Field[]
  warning?: string
  player?: AccountRef
  seen?: string
}

export type ObjectDeletion = {
  object: ObjectRef
  owned: boolean
  below: Below[]
  more: boolean
  deleted: boolean
}

export type ObjectRef = {
  id: string
  class: string
  name?: string
}

export type OmittedRows = {
  class: string
  field: string
  rows: number
}

export type OpenZone = {
  parent: string
  zone: number
  interests: number[]
  state: string
}

export type Operator = {
  name: string
  role: Role
  created?: string
}

export type OperatorChange = {
  name?: string
  role?: Role
  password?: string
}

export type Operators = {
  operators: Operator[]
}

export type Outcome = string

export type PastField = {
  field: string
  value?: unknown
  hidden?: Hidden
  set?: Change
}

export type PastObject = {
  time: string
  oldest: string
  id: string
  class: string
  name?: string
  location?: string
  owner?: string
  fields: PastField[]
  silent?: Silent[]
}

export type PlayerRecord = {
  account: AccountRef
  last_login?: string
  entries: RecordEntry[]
  next?: string
}

export type Pool = {
  name: string
  members: PoolMember[]
}

export type PoolMember = {
  process: Process
  instances: number
  objects: number
}

export type Process = {
  id: string
  name: string
  level?: number
  build?: string
  schema?: string
  newest?: boolean
}

export type Reached = {
  sessions: number
  event?: string
  silent: Silent[]
}

export type RecordEntry = {
  id: string
  time: string
  operator: string
  action: string
  object?: ObjectRef
  text: string
  outcome: Outcome
}

export type Reference = {
  class: string
  field: string
  by: string
  rows: number
  objects: ObjectRef[]
}

export type ReplChange = {
  verb: string
  object: string
  fields?: string
  location?: string
}

export type ReplOutcome = {
  outcome: Outcome
}

export type ReplTicket = {
  ticket: string
}

export type ResetCode = {
  name: string
  code: string
  expires: string
}

export type Restoration = {
  id: string
  name: string
  deleted: boolean
  logins: string
  objects: RestoredObject[]
  same: number
  sums: SumChange[]
  notes: string[]
  warnings: string[]
  obstacles: string[]
  restored: boolean
  messages?: RestoredMessage[]
  seen?: string
}

export type RestoreOptions = {
  reclaim?: boolean
  remove_newer?: boolean
  keep_logins?: boolean
  force?: boolean
  rename?: string
  skip?: string[]
  set?: string[]
}

export type RestoreRequest = RestoreOptions & {
  from: AccountExport
  dry_run?: boolean
  seen?: string
}

export type RestoreThingsRequest = RestoreOptions & {
  from: SavedThings
  dry_run?: boolean
}

export type RestoredEntry = {
  path: string
  old?: unknown
  new?: unknown
}

export type RestoredMessage = {
  message: Message
  fate: MessageFate
}

export type RestoredObject = {
  object: ObjectRef
  fate: Fate
  why?: string
  changes?: RestoredValue[]
}

export type RestoredValue = {
  field: string
  old?: unknown
  new?: unknown
  entries?: RestoredEntry[]
}

export type Role = string

export type RoleChange = {
  add?: string[]
  remove?: string[]
}

export type Sanction = {
  id: string
  name: string
  reason: string
  until?: string
  deleted?: boolean
}

export type SanctionList = {
  sanctions: Sanction[]
  next: string
}

export type Saved = string

export type SavedThings = {
  zones: Record<string, string>
  whole_zones?: boolean
  objects: ExportedObject[]
  step: number
  classes: Record<string, ExportedClass>
  messages?: Message[]
}

export type Say = {
  player?: string
  text: string
}

export type Schema = {
  fingerprint: string
  classes: Class[]
  uberdogs: UberDOG[]
  text: string
}

export type Score = {
  board: string
  rank?: number
  id: string
  name: string
  points: number
  tiebreak: number
  time: string
}

export type Scores = {
  scores: Score[]
  next?: string
}

export type Seen = {
  id: string
  class: string
  name?: string
  parent: string
  zone: number
}

export type Session = {
  id: string
  account: string
  name: string
  daemon: string
  state: string
  carrier: string
  address: string
  since: string
  rtt_ms: number
  silent_ms: number
  backlog: number
  bytes_in: number
  bytes_out: number
  in_rate: number
  out_rate: number
  missed: number
  sees: number
  zones: number
  old_schema: boolean
  budget: number
  slow_link: boolean
  reduced_zones: number
  waiting_zones: number
  lag_ms: number
  owns: Seen[]
  owns_count: number
}

export type SessionEnd = {
  id: string
  account: string
  name: string
  daemon: string
  carrier: string
  address: string
  since: string
  at: string
  reason: number
  cause: string
  text: string
}

export type SessionEnds = {
  ends: SessionEnd[]
  silent: Silent[]
}

export type SessionList = {
  online: number
  matched: number
  sessions: Session[]
  silent: Silent[]
}

export type SetRequest = {
  fields: Record<string, unknown>
  expect?: Record<string, unknown>
}

export type ShardStatus = {
  shard: number
  owner?: string
  standby?: string
  unprotected?: string
  standby_delay?: number
}

export type Sighted = Seen & {
  in_view: boolean
  owned?: boolean
  watched?: boolean
  declared?: boolean
}

export type Silent = {
  id: string
  name: string
  reason: string
}

export type SkippedMessage = {
  id: string
  why: string
}

export type SlowHandler = {
  handler: string
  class?: string
  object?: string
  count: number
  longest_ms: number
  last: string
}

export type SparedObject = {
  object: ObjectRef
  account: string
  to: string
}

export type Stalling = {
  id: string
  name: string
  pauses?: number
  paused?: number
  blocked?: number
}

export type State = string

export type Status = {
  daemons: DaemonStatus[]
  vacant: number[]
  shards?: ShardStatus[]
  processes: Process[]
  ai_roles: AIRole[]
  pools?: Pool[]
  database: DatabaseStatus
  stalling?: Stalling[]
}

export type StoredForm = {
  step: number
  account: ExportedObject
  classes: Record<string, ExportedClass>
  omitted?: OmittedRows[]
}

export type StoredZone = {
  zone: number
  things: number
  generated: boolean
  changed: boolean
  phase: string
}

export type StoredZones = {
  zones: StoredZone[]
  next?: string
  note?: string
}

export type Sum = {
  name: string
  terms: string[]
  threshold?: string
  points: SumPoint[]
  alarm: boolean
  error?: string
}

export type SumChange = {
  name: string
  adds: number
  error?: string
}

export type SumPoint = {
  time: string
  value: number
  jump?: boolean
}

export type Sums = {
  sums: Sum[]
  silent?: Silent[]
}

export type Table = {
  name: string
  columns: TableColumn[]
  versions: TableVersion[]
}

export type TableCell = {
  column: string
  old: string
  new: string
}

export type TableChange = {
  table: string
  applied: boolean
  seen: string
  old: number
  new: number
  from?: string
  next?: TableVersion
  diff: TableDiff
  problems: TableProblem[]
  problem_count: number
}

export type TableColumn = {
  name: string
  type: string
  default?: string
  clients: boolean
}

export type TableDiff = {
  added: number
  removed: number
  changed: number
  reordered: boolean
  rows: TableRow[]
}

export type TableProblem = {
  row?: number
  letter?: string
  column?: string
  text: string
}

export type TableRow = {
  kind: TableRowKind
  key: string
  row?: number
  cells: TableCell[]
}

export type TableRowKind = string

export type TableState = string

export type TableVersion = {
  number: number
  state: TableState
  rows: number
  from?: string
  pushed?: string
  operator?: string
  file?: string
}

export type Tables = {
  tables: Table[]
  unserved: string[]
}

export type TendRequest = {
  zones?: number[]
  after?: string
  dry_run?: boolean
}

export type TendedZone = {
  zone: number
  spared?: string
  removed: number
  kept: number
}

export type TendedZones = {
  zones: TendedZone[]
  next?: string
  dry_run?: boolean
}

export type Trace = {
  cursor: string
  messages: TraceMessage[]
  dropped: number
  gap: boolean
  silent?: Silent[]
}

export type TraceMessage = {
  time: string
  daemon: string
  cause: string
  sent: boolean
  type: string
  from: string
  to: string[]
  parts: TracePart[]
  omitted?: number
  error?: string
}

export type TracePart = {
  step?: string
  object: string
  class?: string
  name?: string
  location?: string
  values: TraceValue[]
}

export type TraceValue = {
  field: string
  value?: unknown
  hidden?: Hidden
  bytes: number
}

export type Type = {
  kind: string
  text: string
  zero: unknown
  min?: unknown
  max?: unknown
  min_len?: number
  max_len?: number
  pattern?: string
  one_of?: unknown[]
  elem?: Type
  key?: Type
  members?: Member[]
}

export type UberDOG = {
  id: string
  class: string
  anonymous: boolean
}

export type Undo = {
  seen: string
}

export type UndoPreview = {
  change: Change
  current?: unknown
  later: Change[]
  others: Change[]
  seen: string
  refusal?: string
  silent?: Silent[]
}

export type Undone = {
  object: string
  field: string
  old?: unknown
  new?: unknown
}

export type UploadStatus = {
  last?: string
  waiting_seconds: number
  failing?: boolean
}

export type Value = {
  value?: unknown
  hidden?: Hidden
}

export type Viewer = {
  session: string
  account: string
  name: string
  daemon: string
  owned: boolean
  watched: boolean
  interests: Interest[]
  text: string
}

export type Viewers = {
  count: number
  viewers: Viewer[]
  silent: Silent[]
}

export type Why = {
  sees: boolean
  cause: string
  verdict: string
  because: string[]
  fix: string[]
  object?: Seen
  session?: Session
  interests: Interest[]
  fields: WhyField[]
  silent: Silent[]
}

export type WhyField = {
  name: string
  keywords: string
  gets: string
  why?: string
}

export type WorldMap = {
  time: string
  objects: number
  containers: Container[]
  truncated: number
  silent?: Silent[]
}

export type ZoneCost = {
  parent: string
  class: string
  name?: string
  zone: number
  watchers: number
  cost: Cost
}
