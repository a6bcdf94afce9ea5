// Makes mirrored topics writable, and then watches their source for late writes.

import type { Input, PromoteMirrorRequest, PromoteMirrorResponse } from '@streambus/protocol'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import type { MirrorContext, MirrorPart } from '../context.ts'
import type { Copier } from '../copy/copier.ts'
import type { Groups } from '../groups/groups.ts'
import type { Links } from '../link/links.ts'
import type { Standby } from '../standby/standby.ts'

// NOT BUILT
export class Promoter implements MirrorPart {
  constructor(
    _context: MirrorContext & {
      readonly copier: Copier
      readonly links: Links
      readonly groups: Groups
      readonly standby: Standby
    }
  ) {}

  tick(): void {}

  stop(): void {}

  async promote(_request: PromoteMirrorRequest): Promise<Input<PromoteMirrorResponse>> {
    throw new Error('NOT BUILT')
  }

  /** What prevents a promotion of all topics now. Changes nothing. */
  async blockers(_link: MirrorLink): Promise<readonly MirrorProblem[]> {
    return []
  }
}
