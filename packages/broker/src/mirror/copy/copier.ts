// Copies the mirrored partitions that this broker leads.
import type { PartitionProgress } from '../../rpc/mirror/copy-shapes.ts'
import type { RpcHandlers } from '../../rpc/table.ts'
import type { MirrorContext, MirrorPart } from '../context.ts'

// NOT BUILT
export class Copier implements MirrorPart {
  readonly services: Partial<RpcHandlers> = {}

  constructor(_context: MirrorContext) {}

  tick(): void {}

  stop(): void {}

  /** Reads the progress of a mirror's partitions, in any state, from their leaders. Omits those without a response. */
  async progress(_link: string): Promise<readonly PartitionProgress[]> {
    return []
  }
}
