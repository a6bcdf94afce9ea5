// Takes cuts of a standby's source, and stores each one that this cluster has copied completely.

import type { MetadataRecord } from '../../metadata/records.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import type { MirrorContext, MirroredTopic, MirrorPart } from '../context.ts'
import type { Copier } from '../copy/copier.ts'
import type { Groups } from '../groups/groups.ts'
import type { Links } from '../link/links.ts'

// NOT BUILT
export class Standby implements MirrorPart {
  constructor(_context: MirrorContext & { readonly copier: Copier; readonly links: Links; readonly groups: Groups }) {}

  tick(): void {}

  stop(): void {}

  /** The records that return topics to their stored cut, for the batch in which a forced promotion begins. */
  failoverRecords(_topics: readonly MirroredTopic[]): MetadataRecord[] {
    return []
  }

  /** Imports the stored cut's group offsets. A forced promotion repeats this until no problem remains. */
  async importCutOffsets(_link: MirrorLink): Promise<readonly MirrorProblem[]> {
    return []
  }
}
