// Changes mirrors and, on the active controller, follows their sources' topics and other resources.

import type {
  AlterMirrorRequest,
  AlterMirrorResponse,
  ControlMirrorRequest,
  ControlMirrorResponse,
  Input
} from '@streambus/protocol'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import type { MirrorContext, MirrorPart } from '../context.ts'

// NOT BUILT
export class Links implements MirrorPart {
  constructor(_context: MirrorContext) {}

  tick(): void {}

  stop(): void {}

  async alter(_request: AlterMirrorRequest): Promise<Input<AlterMirrorResponse>> {
    throw new Error('NOT BUILT')
  }

  async control(_request: ControlMirrorRequest): Promise<Input<ControlMirrorResponse>> {
    throw new Error('NOT BUILT')
  }

  /** Copies topics, partitions, settings, ACLs, quotas and schemas now, on any broker. Resolves with what failed. */
  async synchronize(_link: MirrorLink): Promise<readonly MirrorProblem[]> {
    return []
  }
}
