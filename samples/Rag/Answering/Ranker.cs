using System.Numerics.Tensors;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Language;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Answering;

/// <summary>
/// Ranks the sentences of the passages found: by the model, by words, so that names, codes, dates and misspellings count, and by the kind
/// of thing that is asked for. The best of them are looked at more closely.
/// </summary>
internal static class Ranker
{
    private const double HeadingShare = 0.7;
    private const double PassageShare = 0.3;
    private const int MeasuredMax = 32;

    /// <param name="meanings">Of single words; without them only their spelling counts.</param>
    /// <param name="crossEncoder">Reads the best of them again, beside the question.</param>
    public static IReadOnlyList<Candidate> Rank(
        QuestionWords question, ReadOnlySpan<float> vector, IReadOnlyList<StoredPassage> passages, WordMeanings? meanings,
        CrossEncoder? crossEncoder)
    {
        var found = passages
            .SelectMany(p => p.Passage.Units.Select((u, i) => new Found(p, i, GermanGlossary.ToEnglish(p.Passage.TextOf(u))))).ToList();
        var wording = Wording(question, found);
        var definition = Definition.For(question.English);
        var candidates = new List<Candidate>(found.Count);
        for (var i = 0; i < found.Count; i++)
        {
            var (passage, unit, english) = found[i];
            var beside = Math.Max(Meaning(vector, passage, unit - 1), Meaning(vector, passage, unit + 1));
            // "Where do I park?" comes with its answer.
            var said = english.EndsWith('?') && i + 1 < found.Count && found[i + 1].Passage == passage ? $"{english} {found[i + 1].English}"
                : english;
            candidates.Add(new Candidate(passage, unit, Meaning(vector, passage, unit), beside, wording[i], question.Value?.IsIn(said))
            {
                Defines = definition?.IsMatch(english) == true,
            });
        }
        var ranking = candidates.OrderByDescending(c => c.Score).ToList();
        var best = Coverage.Measure(question, ranking[..Math.Min(MeasuredMax, ranking.Count)], meanings);
        if (crossEncoder is not null)
        {
            var answers = crossEncoder.Read([.. best.Select(c => (InWordsOf(c, question), c.Passage.Passage, c.Unit))]);
            // Another model's vector says nothing to the weights of the confidence.
            var asked = meanings is null ? [] : vector.ToArray();
            best = [.. best.Zip(answers, (c, read) => c with { Answers = read.Score, Reading = [.. read.State, .. asked] })];
        }
        best = [.. best.Select(c => c with { IsEcho = !c.Passage.Passage.Units[c.Unit].StandsAlone && question.IsEchoedBy(c.Text) })];
        return [.. NamedRowFirst([.. best.OrderByDescending(c => c.Score)]), .. ranking.Skip(MeasuredMax)];
    }

    /// <summary>The models take "blinks once" for "blinks twice": of one table, the row with all words asked for leads.</summary>
    private static IEnumerable<Candidate> NamedRowFirst(List<Candidate> ranking) =>
        ranking is [{ IsTableRow: true, HasAllWords: false } best, ..]
        && ranking.Find(c => c is { IsTableRow: true, HasAllWords: true } && c.Passage.Id == best.Passage.Id) is { } named
            ? ranking.Where(c => !ReferenceEquals(c, named)).Prepend(named)
            : ranking;

    /// <summary>The question as the sentence, its headings and the sentence before it would say it.</summary>
    private static string InWordsOf(Candidate candidate, QuestionWords question)
    {
        var (passage, unit) = (candidate.Passage.Passage, candidate.Unit);
        var before = unit == 0 || passage.Units[unit].StandsAlone ? "" : passage.TextOf(passage.Units[unit - 1]);
        var text = GermanGlossary.ToEnglish($"{candidate.Text}; {passage.Heading}; {before}");
        var reworded = Synonyms.InWordsOf(question.English, Synonyms.StemsOf(text));
        return reworded == question.English ? question.Text : reworded;
    }

    private static float Meaning(ReadOnlySpan<float> vector, StoredPassage passage, int unit) =>
        unit < 0 || unit >= passage.UnitVectors.Length ? 0 : TensorPrimitives.Dot(vector, passage.UnitVectors[unit]);

    private static double[] Wording(QuestionWords question, List<Found> found)
    {
        var total = 0.0;
        var wording = new double[found.Count];
        var units = found.Select(f => Texts(f.English)).ToArray();
        var headings = found.Select(f => f.Passage.Passage.Heading).Distinct()
            .ToDictionary(h => h, h => Texts(GermanGlossary.ToEnglish(h)));
        var vocabulary = units.SelectMany(u => u).Concat(headings.Values.SelectMany(h => h)).ToHashSet(StringComparer.Ordinal);
        foreach (var asked in question.All)
        {
            var alike = vocabulary.Select(w => (Word: w, Likeness: Words.Likeness(asked, w)))
                .Where(w => w.Likeness > 0).ToDictionary(w => w.Word, w => w.Likeness);
            var inUnit = units.Select(Best).ToArray();
            var inPassage = found.Zip(inUnit).GroupBy(f => f.First.Passage.Id).ToDictionary(g => g.Key, g => g.Max(f => f.Second));
            var around = found.Select(f => Math.Max(
                HeadingShare * Best(headings[f.Passage.Passage.Heading]), PassageShare * inPassage[f.Passage.Id]));
            var matches = inUnit.Zip(around, Math.Max).ToArray();
            var having = found.Select((f, i) => Math.Max(inPassage[f.Passage.Id], Best(headings[f.Passage.Passage.Heading]))).Sum();
            var weight = Math.Log(1 + ((found.Count - having + 0.5) / (having + 0.5)));
            total += weight;
            for (var i = 0; i < wording.Length; i++)
            {
                wording[i] += weight * matches[i];
            }

            double Best(string[] words) => words.Length == 0 ? 0 : words.Max(w => alike.GetValueOrDefault(w));
        }
        return total == 0 ? wording : [.. wording.Select(w => w / total)];
    }

    private static string[] Texts(string text) => [.. Words.In(text).Select(w => w.Text).Distinct(StringComparer.Ordinal)];

    private sealed record Found(StoredPassage Passage, int Unit, string English);
}
