// Importing this file instruments the broker's modules that are loaded afterwards. Nothing is written to disk.
import { registerHooks } from 'node:module'
import { MUTATED_FILES, mutantsOf, SOURCES } from './catalog.ts'
import { instrument, MutantSwitch, SWITCH_NAME } from './instrument.ts'

const FILES_BY_URL = new Map(Array.from(MUTATED_FILES, file => [new URL(file, SOURCES).href, file]))

export const mutantSwitch = new MutantSwitch()
Object.defineProperty(globalThis, SWITCH_NAME, { value: mutantSwitch })

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context)
    const file = FILES_BY_URL.get(url)
    if (file === undefined) return loaded
    const source = typeof loaded.source === 'string' ? loaded.source : new TextDecoder().decode(loaded.source)
    return { ...loaded, source: instrument(source, mutantsOf(file, source)) }
  }
})
