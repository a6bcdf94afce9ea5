// Manages the list of targets that Prometheus scrapes during the alert tests.
import fs from 'node:fs'

export interface TargetLabels {
  readonly cluster?: string
  readonly job?: string
  /** Overrides the scrape interval and timeout for this target. */
  readonly scrapeSeconds?: number | undefined
}

interface Target {
  readonly targets: readonly string[]
  readonly labels: Readonly<Record<string, string>>
}

/** The scrape targets, kept in a file that Prometheus watches. */
export class Targets {
  readonly file: string
  readonly #targets = new Set<Target>()
  #isHidden = false

  constructor(file: string) {
    this.file = file
    this.#write()
  }

  /** Returns a function that removes the target. */
  add(address: string, { scrapeSeconds, ...labels }: TargetLabels = {}): () => void {
    const pace =
      scrapeSeconds === undefined
        ? {}
        : { __scrape_interval__: `${scrapeSeconds}s`, __scrape_timeout__: `${scrapeSeconds}s` }
    const target = { targets: [address], labels: { ...labels, ...pace } }
    this.#targets.add(target)
    this.#write()
    return () => {
      this.#targets.delete(target)
      this.#write()
    }
  }

  /** Hides all targets until the returned function is called. */
  hide(): () => void {
    this.#isHidden = true
    this.#write()
    return () => {
      this.#isHidden = false
      this.#write()
    }
  }

  #write(): void {
    // Replace the file atomically, so that Prometheus never reads a partial list.
    fs.writeFileSync(`${this.file}.new`, JSON.stringify(this.#isHidden ? [] : [...this.#targets]))
    fs.renameSync(`${this.file}.new`, this.file)
  }
}
