// Samples every n-th request for tracing, by counting instead of by chance.
/** Deterministically samples every n-th request, where n = 1 / ratio. The ratio may change between calls. */
export class RatioSampler {
  #credit = 0

  /** `ratio` is between 0 and 1. */
  takes(ratio: number): boolean {
    this.#credit += ratio
    if (this.#credit < 1) return false
    this.#credit -= 1
    return true
  }
}
