// Turns the topics of a former primary into mirrored topics of its former standby.

import type { Input, ReverseMirrorRequest, ReverseMirrorResponse } from '@streambus/protocol'
import type { MirrorContext, MirrorPart } from '../context.ts'
import type { Copier } from '../copy/copier.ts'
import type { Groups } from '../groups/groups.ts'
import type { Links } from '../link/links.ts'
import type { Promoter } from '../promotion/promoter.ts'

// NOT BUILT
export class Reverser implements MirrorPart {
  constructor(
    _context: MirrorContext & {
      readonly copier: Copier
      readonly links: Links
      readonly groups: Groups
      readonly promoter: Promoter
    }
  ) {}

  tick(): void {}

  stop(): void {}

  async reverse(_request: ReverseMirrorRequest): Promise<Input<ReverseMirrorResponse>> {
    throw new Error('NOT BUILT')
  }
}
