using MiniMilvus.Core.Errors;

namespace MiniMilvus.Rag.Evaluation;

/// <summary>
/// Reads the question sets of <c>--eval-folder</c>. A set is a folder with <c>docs/</c> and <c>questions.tsv</c>, whose columns are
/// question, kind (answer, near or off), answer and article.
/// </summary>
internal static class QuestionFolder
{
    private const string QuestionsFile = "questions.tsv";
    private const string DocumentsFolder = "docs";

    /// <param name="root">A set, or a folder of sets, such as one per language.</param>
    /// <returns>Two collections per set. The articles alternate between calibration and result, in the order of their names.</returns>
    public static IReadOnlyList<EvaluationCollection> LoadAll(string root)
    {
        root = Path.TrimEndingDirectorySeparator(Path.GetFullPath(root));
        string[] folders = Directory.Exists(root) ? [root, .. Directory.GetDirectories(root).Order(StringComparer.Ordinal)] : [];
        var sets = Array.FindAll(
            folders, f => File.Exists(Path.Combine(f, QuestionsFile)) && Directory.Exists(Path.Combine(f, DocumentsFolder)));
        return sets.Length > 0
            ? [.. sets.SelectMany(Load)]
            : throw MiniMilvusException.Invalid(
                $"{root}: expected {QuestionsFile} and {DocumentsFolder}/ in this folder or in its subfolders, or a BEIR corpus.jsonl.");
    }

    private static IEnumerable<EvaluationCollection> Load(string folder)
    {
        var path = Path.Combine(folder, QuestionsFile);
        var rows = File.ReadLines(path).Index().Where(l => l.Item.Trim().Length > 0).Select(l => Parse(path, l.Index + 1, l.Item)).ToList();
        var calibrating = rows.GroupBy(r => r.Question.IsOffTopic)
            .SelectMany(kind => kind.Select(r => r.Article).Distinct().Order(StringComparer.Ordinal).Where((_, i) => i % 2 == 0))
            .ToHashSet(StringComparer.Ordinal);
        return rows.GroupBy(r => calibrating.Contains(r.Article) ? EvaluationCollection.Calibration : EvaluationCollection.Result)
            .OrderBy(half => half.Key, StringComparer.Ordinal)
            .Select(half => new EvaluationCollection(
                Path.GetFileName(folder), Path.Combine(folder, DocumentsFolder), half.Key, [.. half.Select(r => r.Question)]));
    }

    private static (EvaluationQuestion Question, string Article) Parse(string path, int number, string line) => line.Split('\t') switch
    {
        [var ask, "answer", var answer, var article] when !string.IsNullOrWhiteSpace(answer) =>
            (new EvaluationQuestion(ask, [new ExpectedAnswer(article, answer) { IsSpan = true }]), article),
        [var ask, "near", _, var article] => (new EvaluationQuestion(ask, []), article),
        [var ask, "off", _, var article] => (new EvaluationQuestion(ask, []) { IsOffTopic = true }, article),
        _ => throw MiniMilvusException.Invalid(
            $"{path}, line {number}: expected question, kind (answer, near or off), answer and article, separated by tabs; "
            + $"found \"{line}\"."),
    };
}
