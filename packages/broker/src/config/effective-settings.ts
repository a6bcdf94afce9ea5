// Holds the broker's effective settings: the static configuration with the dynamic settings applied.
import { type DynamicConfigs, dynamicLayers, effectiveValues } from './dynamic.ts'
import type { Config } from './load.ts'
import type { ConfigValues } from './schema.ts'

/** The broker's current settings: the static configuration with the dynamic settings applied. */
export class EffectiveSettings {
  values: ConfigValues
  readonly #config: Config

  constructor(config: Config) {
    this.#config = config
    this.values = config.values
  }

  /** Applies the dynamic settings of `image`. False if the broker has never had any, so that nothing changed. */
  update(image: DynamicConfigs): boolean {
    const layers = dynamicLayers(this.#config, image)
    if (layers.broker.size === 0 && layers.clusterDefault.size === 0 && this.values === this.#config.values)
      return false
    this.values = effectiveValues(this.#config, layers)
    return true
  }
}
