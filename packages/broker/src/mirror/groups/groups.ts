// Imports the offsets of the source's groups until they move to this cluster.

import type { Input, MoveMirrorGroupRequest, MoveMirrorGroupResponse } from '@streambus/protocol'
import type { GroupOffsets } from '../../rpc/mirror/group-shapes.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import type { RpcHandlers } from '../../rpc/table.ts'
import type { MirrorContext, MirroredTopic, MirrorPart } from '../context.ts'
import type { Copier } from '../copy/copier.ts'

// NOT BUILT
export class Groups implements MirrorPart {
  readonly services: Partial<RpcHandlers> = {}

  constructor(_context: MirrorContext & { readonly copier: Copier }) {}

  tick(): void {}

  stop(): void {}

  async move(_request: MoveMirrorGroupRequest): Promise<Input<MoveMirrorGroupResponse>> {
    throw new Error('NOT BUILT')
  }

  /** Reads the committed offsets in the mirror's topics, of all groups that have not moved. Rejects if any are unknown. */
  async readSource(_link: MirrorLink): Promise<readonly GroupOffsets[]> {
    return []
  }

  /** Commits offsets through their coordinators. Resolves with what failed. */
  async import(_link: MirrorLink, _groups: readonly GroupOffsets[]): Promise<readonly MirrorProblem[]> {
    return []
  }

  /** Imports the source's offsets now, unless `isDryRun`. Resolves with what blocks the promotion of `topics`. */
  async synchronize(
    _link: MirrorLink,
    _topics: readonly MirroredTopic[],
    _isDryRun: boolean
  ): Promise<readonly MirrorProblem[]> {
    return []
  }
}
