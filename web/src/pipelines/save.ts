/** save downloads the response of a streaming call as a file. */
export async function save(name: string, pieces: AsyncIterable<{ data: Uint8Array }>): Promise<void> {
  const all: BlobPart[] = []
  for await (const { data } of pieces) all.push(data as Uint8Array<ArrayBuffer>)
  download(name, new Blob(all))
}

/** download saves a blob as a file. */
export function download(name: string, content: Blob): void {
  const url = URL.createObjectURL(content)
  const link = document.createElement('a')
  link.href = url
  link.download = name
  link.click()
  URL.revokeObjectURL(url)
}
