// Importing this file instruments the modules that are loaded afterwards. Nothing is written to disk.
import { registerHooks } from 'node:module'
import { MUTATED_FILES, mutantsOf, urlOf } from './catalog.ts'
import { instrument, MutantSwitch, SWITCH_NAME } from './instrument.ts'
import type { Mutant } from './mutant.ts'
import { locateMutant, NAMED_MUTANTS } from './named.ts'

const FILES_BY_URL = new Map(Array.from(MUTATED_FILES, file => [urlOf(file).href, file]))
const UNPLANTED = NAMED_MUTANTS.filter(({ killedBy }) => killedBy === undefined)

export const mutantSwitch = new MutantSwitch()
Object.defineProperty(globalThis, SWITCH_NAME, { value: mutantSwitch })

/** The run of a planted bug's test contains only that bug, or none in the baseline. No other run contains one. */
function compiledMutants(file: string, source: string): Mutant[] {
  const { MUTANT_ID: id, MUTANT_IS_PLANTED: isPlanted } = process.env
  if (isPlanted === undefined) return mutantsOf(file, source, UNPLANTED)
  return NAMED_MUTANTS.filter(each => each.id === id && each.file === file).map(each => locateMutant(each, source))
}

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context)
    const file = FILES_BY_URL.get(url)
    if (file === undefined) return loaded
    const source = typeof loaded.source === 'string' ? loaded.source : new TextDecoder().decode(loaded.source)
    return { ...loaded, source: instrument(source, compiledMutants(file, source)) }
  }
})
