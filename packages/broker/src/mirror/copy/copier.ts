// Copies the mirrored partitions that this broker leads.
import type { PartitionProgress } from '../../rpc/mirror/copy-shapes.ts'
import type { RpcHandlers } from '../../rpc/table.ts'
import type { MirrorContext } from '../context.ts'
import { Workers } from '../workers.ts'
import { LinkCopy } from './link-copy.ts'

export class Copier {
  readonly services: Partial<RpcHandlers> = { mirrorProgress: async link => this.localProgress(link) }
  readonly workers: Workers<LinkCopy>
  readonly #context: MirrorContext

  constructor(context: MirrorContext) {
    this.#context = context
    this.workers = new Workers(context, link => new LinkCopy(context, link))
  }

  /** The mirrored partitions of the whole cluster. */
  get partitionCount(): number {
    return [...this.workers.byName.values()].reduce((sum, copy) => sum + copy.partitionCount, 0)
  }

  /** Reads the progress of a mirror's partitions, in any state, from their leaders. Omits those without a response. */
  async progress(link: string): Promise<readonly PartitionProgress[]> {
    return (await this.#copyOf(link)?.progress()) ?? []
  }

  /** The progress of the partitions that this broker leads. */
  localProgress(link: string): readonly PartitionProgress[] {
    return this.#copyOf(link)?.localProgress() ?? []
  }

  #copyOf(name: string): LinkCopy | undefined {
    const link = this.#context.image.mirrors.links.get(name)
    return link && this.workers.of(link)
  }
}
