// One rule decides whether an answer is current. An answer rests on the files that it cites, in the versions that were searched when
// it was asked. It is out of date while one of them is not searched in that version, whatever the cause.

/** The versions of all files at one moment. */
export function snapshot({ sources, isIndexing }, earlier) {
  const files = new Map();
  let sum = 0;
  for (const source of sources) {
    for (const { path, version } of source.files.filter(file => file.passages > 0)) {
      const key = keyOf({ source: source.id, path });
      const isSearched = source.isTicked && !source.excluded.some(excluded => `${path}/`.startsWith(`${excluded}/`));
      files.set(key, { version: version || earlier?.files.get(key)?.version, isSearched }); // The version is empty during a write.
      if (isSearched && version) sum += parseInt(version, 16);
    }
  }
  const sentences = sources.find(source => source.id === '')?.files.map(file => file.path) ?? [];

  /** A typed sentence is listed under its text, and a quote of it has no path. */
  function find({ source, path, text }) {
    return files.get(keyOf({ source, path: source ? path : sentences.find(sentence => sentence.replaceAll('\n', ' ').includes(text)) }));
  }

  return {
    files,
    /** A checksum of the searched files when indexing was last complete. */
    checksum: isIndexing ? earlier?.checksum : sum,
    storedVersion: place => find(place)?.version ?? null,
    searchedVersion: place => find(place)?.isSearched ? find(place).version ?? null : null,
  };
}

const keyOf = ({ source, path }) => `${source}/${path}`;

/** The quotes and passages that an answer rests on. The built-in pages never change, and the first drop unticks them. */
export function basisOf({ quotes, nearest, written, context }) {
  const numbers = (written?.match(/\[\d+(?:, ?\d+)*\]/g) ?? []).flatMap(citation => citation.match(/\d+/g).map(Number));
  const passages = written ? context.passages.filter(({ number }) => numbers.length === 0 || numbers.includes(number)) : [];
  return [...quotes, ...passages, nearest].filter(place => place && place.source !== 'documentation');
}

export const versionsOf = (answer, library) => basisOf(answer).map(library.searchedVersion);

/** Why an answer is out of date, or undefined. A version is null if the page had not heard of the file when it asked. */
export function outdated({ answer, versions = [] }, library) {
  const place = basisOf(answer).find((one, i) => versions[i] !== null && versions[i] !== library.searchedVersion(one));
  if (!place) return undefined;
  return `${place.path || 'The added sentence'} ${library.searchedVersion(place) ? 'has changed' : 'is no longer searched'}.`;
}
