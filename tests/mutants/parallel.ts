// Distributes work over a fixed set of workers.

/** Each worker takes the next item when it is free. */
export async function distribute<Worker, Item>(
  workers: readonly Worker[],
  items: readonly Item[],
  work: (item: Item, worker: Worker) => Promise<void>
): Promise<void> {
  const queue = items.values()
  await Promise.all(
    workers.map(async worker => {
      for (const item of queue) await work(item, worker)
    })
  )
}
