// Gathers the progress and the problems of mirrors from all brokers.

import type { DescribeMirrorsRequest, DescribeMirrorsResponse, Input } from '@streambus/protocol'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import type { RpcHandlers } from '../../rpc/table.ts'
import type { MirrorContext, MirrorPart } from '../context.ts'
import type { Copier } from '../copy/copier.ts'
import type { Groups } from '../groups/groups.ts'
import type { Links } from '../link/links.ts'
import type { Promoter } from '../promotion/promoter.ts'
import type { Standby } from '../standby/standby.ts'

// NOT BUILT
export class Status implements MirrorPart {
  readonly services: Partial<RpcHandlers> = {}

  constructor(
    _context: MirrorContext & {
      readonly copier: Copier
      readonly links: Links
      readonly groups: Groups
      readonly standby: Standby
      readonly promoter: Promoter
    }
  ) {}

  tick(): void {}

  stop(): void {}

  async describe(_request: DescribeMirrorsRequest): Promise<Input<DescribeMirrorsResponse>> {
    throw new Error('NOT BUILT')
  }

  /** See `MirrorContext.report`. */
  report(_link: string, _reporter: string, _problems: readonly MirrorProblem[]): void {
    return
  }
}
