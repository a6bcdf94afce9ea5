// Decides how many daily and weekly cuts (restore points) are kept. A count that is set on one broker is saved in each
// cut, so that a later controller without the setting inherits the count instead of deleting those cuts.
import { dynamicLayers } from '../../config/dynamic.ts'
import { CUT_COUNT_SETTINGS, type StaticDefaults } from '../../config/static-defaults.ts'
import { staticDefaultsIn } from '../../metadata/saved-settings.ts'
import type { ControllerTerm } from './controller-term.ts'
import type { CutCatalog } from './cut-catalog.ts'

export class CutCounts {
  readonly #term: ControllerTerm
  readonly #catalog: CutCatalog
  /** The settings that the previous controller has saved. Null until they are loaded. */
  #inherited: Map<string, string> | null = null

  constructor(term: ControllerTerm, catalog: CutCatalog) {
    this.#term = term
    this.#catalog = catalog
  }

  /** The count that is set for this broker, or else the inherited one. Rejects with StoreError. */
  async get(name: (typeof CUT_COUNT_SETTINGS)[number]): Promise<number> {
    const { config, image, settings } = this.#term
    if (this.#inherited === null) {
      const cut = await this.#catalog.readNewestIntact()
      const saved = cut && staticDefaultsIn(cut.metadata)
      this.#inherited ??= new Map(Object.entries(saved ?? {}))
    }
    const { broker, clusterDefault } = dynamicLayers(config, image)
    if (broker.has(name) || clusterDefault.has(name) || config.sources.has(name)) this.#inherited.delete(name)
    return Number(this.#inherited.get(name) ?? settings()[name])
  }

  /** The counts for the next cut. Omits a cluster-wide one, which every controller knows. Rejects with StoreError. */
  async toSave(): Promise<StaticDefaults> {
    const counts: Record<string, string> = {}
    for (const name of CUT_COUNT_SETTINGS) {
      const count = await this.get(name)
      if (count > 0 && !this.#term.image.configsOf('broker', '').has(name)) counts[name] = String(count)
    }
    return counts
  }
}
