// The tables of docs/README.md list all pages. The sidebar and llms.txt are made from them, so there is only one list.

export interface Entry {
  name: string
  /** Relative to docs/README.md. */
  href: string
  about: string
}

export interface Group {
  title: string
  entries: Entry[]
}

/** Returns a group for each table. A table that only says "page" or "example" at its top is named by its heading. */
export function readContents(index: string): Group[] {
  const groups: Group[] = []
  let heading = ''

  for (const line of index.split('\n')) {
    if (line.startsWith('## ')) heading = line.slice('## '.length)
    if (!line.startsWith('| ')) continue

    const [, first = '', about = ''] = line.split('|').map(cell => cell.trim())
    const links = [...first.matchAll(/\[(.+?)\]\((.+?)\)/g)]
    if (links.length === 0) {
      const title = ['page', 'example'].includes(first) ? heading : first.charAt(0).toUpperCase() + first.slice(1)
      groups.push({ title, entries: [] })
    }
    for (const [, name = '', href = ''] of links) groups.at(-1)?.entries.push({ name, href, about })
  }
  return groups
}
