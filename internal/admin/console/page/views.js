import { ActionsView } from './views/actions.js'
import { BansView } from './views/bans.js'
import { AIsView, ClusterView } from './views/cluster.js'
import { CostsView } from './views/costs.js'
import { AuditView, HistoryView } from './views/history.js'
import { LedgerView } from './views/ledger.js'
import { MapView } from './views/map.js'
import { MessagesView } from './views/messages.js'
import { ObjectsView } from './views/objects.js'
import { AccountsView, SessionsView } from './views/players.js'
import { SchemaView } from './views/schema.js'
import { SumsView } from './views/sums.js'
import { TablesView } from './views/tables.js'
import { UndeliveredView } from './views/undelivered.js'

/** @import { Content } from './lib/preact.js' */
/** @import { Schema, Status } from './shapes.js' */

/**
 * @typedef {object} View
 * @property {string} name in the address
 * @property {string} title
 * @property {string} key opens it, after g
 * @property {string} [group] the heading before it
 * @property {string} icon a path, 16 units wide
 * @property {(props: {schema?: Schema, status?: Status}) => Content} component
 */

/** @type {View[]} */
export const views = [
  { group: 'World', name: 'map', title: 'Map', key: 'm', component: MapView, icon: 'M2 4l4-1.5 4 1.5 4-1.5V12l-4 1.5L6 12l-4 1.5zM6 2.5V12M10 4v9.5' },
  { name: 'objects', title: 'Objects', key: 'o', component: ObjectsView, icon: 'M8 1.8l5.5 3v6.4l-5.5 3-5.5-3V4.8zM2.5 4.8L8 8l5.5-3.2M8 8v6.2' },
  { name: 'messages', title: 'Messages', key: 't', component: MessagesView, icon: 'M2.5 5h11L11 2.5M13.5 11h-11L5 13.5' },
  {
    name: 'undelivered', title: 'Undelivered', key: 'v', component: UndeliveredView,
    icon: 'M2 3.5h12v9H2zM2 4l6 5 6-5',
  },
  { name: 'history', title: 'History', key: 'h', component: HistoryView, icon: 'M8 2a6 6 0 100 12A6 6 0 008 2zM8 4.8V8l2.2 1.5' },
  { name: 'ledger', title: 'Ledger', key: 'b', component: LedgerView, icon: 'M8 4C6.5 2.8 4 2.7 2 3v9.5c2-.3 4.5-.2 6 1 1.5-1.2 4-1.3 6-1V3c-2-.3-4.5-.2-6 1v9.5' },
  { name: 'sums', title: 'Sums', key: 'u', component: SumsView, icon: 'M12 4.5V3H4l4.5 5L4 13h8v-1.5' },
  { name: 'tables', title: 'Tables', key: 'p', component: TablesView, icon: 'M2 3h12v10H2zM2 6.5h12M2 9.8h12M6.5 3v10' },
  { group: 'Players', name: 'sessions', title: 'Sessions', key: 's', component: SessionsView, icon: 'M1.5 8h3l2-5 3 10 2-5h3' },
  { name: 'accounts', title: 'Accounts', key: 'a', component: AccountsView, icon: 'M8 2.5a2.7 2.7 0 100 5.4 2.7 2.7 0 000-5.4zM2.8 13.7c.5-4.7 9.9-4.7 10.4 0' },
  {
    name: 'bans', title: 'Bans', key: 'n', component: BansView,
    icon: 'M8 2a6 6 0 100 12A6 6 0 008 2zM3.8 3.8l8.4 8.4',
  },
  {
    name: 'actions', title: 'Actions', key: 'q', component: ActionsView,
    icon: 'M3.5 14V2.5M3.5 3h9l-2 3 2 3h-9',
  },
  { group: 'Servers', name: 'daemons', title: 'Daemons', key: 'd', component: ClusterView, icon: 'M2.5 2.5h11v4.5h-11zM2.5 9h11v4.5h-11zM5 4.75h.1M5 11.25h.1' },
  { name: 'ais', title: 'AIs', key: 'i', component: AIsView, icon: 'M4 4h8v8H4zM6.5 1.5V4M9.5 1.5V4M6.5 12v2.5M9.5 12v2.5M1.5 6.5H4M1.5 9.5H4M12 6.5h2.5M12 9.5h2.5' },
  { name: 'costs', title: 'Costs', key: 'c', component: CostsView, icon: 'M2.5 3.5h11M2.5 8H10M2.5 12.5H6' },
  { name: 'schema', title: 'Schema', key: 'e', component: SchemaView, icon: 'M5.5 4l-4 4 4 4M10.5 4l4 4-4 4' },
  { name: 'audit', title: 'Audit log', key: 'l', component: AuditView, icon: 'M3.5 2h9v12h-9zM6 5.5h4M6 8h4M6 10.5h2' },
]
