// The list of all dashboards, in the order in which they link to each other.

import type { Board } from '../board.ts'
import { capacity } from './capacity.ts'
import { cluster } from './cluster.ts'
import { consumers } from './consumers.ts'
import { logs } from './logs.ts'
import { mirrors } from './mirrors.ts'
import { monitoring } from './monitoring.ts'
import { overview } from './overview.ts'
import { performance } from './performance.ts'
import { queues } from './queues.ts'
import { remote } from './remote.ts'
import { runtime } from './runtime.ts'
import { security } from './security.ts'
import { serviceLevels } from './service-levels.ts'
import { starter } from './starter.ts'
import { storage } from './storage.ts'
import { topics } from './topics.ts'
import { transactions } from './transactions.ts'

export const boards: readonly Board[] = [
  starter,
  overview,
  performance,
  consumers,
  queues,
  topics,
  storage,
  remote,
  mirrors,
  capacity,
  security,
  transactions,
  cluster,
  runtime,
  logs,
  serviceLevels,
  monitoring
]
