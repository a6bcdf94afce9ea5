// Copies the mirrored partitions that this broker leads.
import type { PartitionProgress } from '../../rpc/mirror/copy-shapes.ts'
import type { RpcHandlers } from '../../rpc/table.ts'
import type { MirrorContext, MirrorPart } from '../context.ts'
import { LinkCopy } from './link-copy.ts'

export class Copier implements MirrorPart {
  readonly services: Partial<RpcHandlers> = { mirrorProgress: async link => this.localProgress(link) }
  readonly #context: MirrorContext
  readonly #links = new Map<string, LinkCopy>()

  constructor(context: MirrorContext) {
    this.#context = context
  }

  tick(): void {
    const { links } = this.#context.image.mirrors
    for (const [name, copy] of this.#links) {
      if (links.has(name)) continue
      copy.stop()
      this.#links.delete(name)
    }
    for (const link of links.values()) this.#copyOf(link.name)?.tick(link)
  }

  stop(): void {
    for (const copy of this.#links.values()) copy.stop()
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
    if (link !== undefined && !this.#links.has(name)) this.#links.set(name, new LinkCopy(this.#context, link))
    return this.#links.get(name)
  }
}
