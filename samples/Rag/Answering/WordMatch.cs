using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Answering;

/// <summary>Measures how many of a question's terms occur in and around each sentence.</summary>
internal static class WordMatch
{
    /// <summary>Fewer sentences count as this many. Otherwise the subject of a short document would weigh almost nothing.</summary>
    private const int SentencesMin = 100;

    /// <summary>
    /// Each term is weighted by its IDF among the retrieved sentences. A term that occurs nowhere therefore weighs most, which keeps the
    /// shares of an off-topic question low.
    /// </summary>
    /// <returns>One candidate per sentence, with the word signals set.</returns>
    public static IEnumerable<Candidate> Measure(Question question, IReadOnlyList<StoredPassage> passages)
    {
        var asked = question.Terms.ToHashSet(StringComparer.Ordinal);
        var analyzed = passages.Select(p => (
            Stored: p,
            Heading: question.Language.Terms($"{PassageTerms.FolderOf(p.Path).Replace('_', ' ')} {p.Passage.Heading}"),
            Units: p.Passage.Units.Select(u => question.Language.Terms(p.Passage.TextOf(u))).ToArray())).ToList();
        var count = Math.Max(SentencesMin, analyzed.Sum(p => p.Units.Length));
        var idf = asked.ToDictionary(
            term => term, term => Idf(count, analyzed.Sum(p => p.Units.Count(u => u.Contains(term) || p.Heading.Contains(term)))));
        var total = idf.Values.Sum();
        foreach (var (stored, heading, units) in analyzed)
        {
            var inPassage = Share([heading, .. units]);
            var headingQuestion = question.Language.Terms(string.Join(' ', stored.Passage.Questions()));
            foreach (var (i, terms) in units.Index())
            {
                var standsAlone = stored.Passage.Units[i].StandsAlone;
                var before = i == 0 || standsAlone ? [] : units[i - 1];
                var answered = i == stored.Passage.FirstTextUnit() ? headingQuestion : [];
                var signals = new Signals(
                    SentenceWords: Share([terms, answered]), ContextWords: Share([terms, before, heading]), PassageWords: inPassage);
                yield return new Candidate(stored, i, signals) { IsEcho = !standsAlone && terms.Length > 0 && terms.All(asked.Contains) };
            }
        }

        double Share(string[][] texts) =>
            total == 0 ? 0 : idf.Where(t => texts.Any(text => text.Contains(t.Key))).Sum(t => t.Value) / total;
    }

    /// <summary>The inverse document frequency of BM25, for a term that occurs in <paramref name="frequency"/> of the texts.</summary>
    public static double Idf(int texts, int frequency) => Math.Log(1 + ((texts - frequency + 0.5) / (frequency + 0.5)));
}
