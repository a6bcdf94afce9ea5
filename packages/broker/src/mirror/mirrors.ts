// Creates and connects the parts of the mirror on one broker.
import type { MirrorContext } from './context.ts'
import { Copier } from './copy/copier.ts'
import { Groups } from './groups/groups.ts'
import { Links } from './link/links.ts'
import { Promoter } from './promotion/promoter.ts'
import { Reverser } from './reverse/reverser.ts'
import { Standby } from './standby/standby.ts'
import { Status } from './status/status.ts'

export type Mirrors = {
  readonly copier: Copier
  readonly links: Links
  readonly groups: Groups
  readonly standby: Standby
  readonly promoter: Promoter
  readonly reverser: Reverser
  readonly status: Status
}

export function createMirrors(options: Omit<MirrorContext, 'report'>): Mirrors {
  const context: MirrorContext = { ...options, report: (...args) => status.report(...args) }
  const copier = new Copier(context)
  const links = new Links(context)
  const groups = new Groups({ ...context, copier })
  const standby = new Standby({ ...context, copier, links, groups })
  const promoter = new Promoter({ ...context, copier, links, groups, standby })
  const reverser = new Reverser({ ...context, copier, links })
  const status = new Status({ ...context, copier, standby, promoter })
  return { copier, links, groups, standby, promoter, reverser, status }
}
