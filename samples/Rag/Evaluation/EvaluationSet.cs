using System.Collections.Immutable;
using System.Text.Json;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Answering;

namespace MiniMilvus.Rag.Evaluation;

/// <summary>Text of a document that answers a question. With a value, the table row that contains both.</summary>
internal sealed record ExpectedAnswer(string Document, string Text, string? Value = null)
{
    private readonly string[] _text = [.. Words.In(Text).Select(w => w.Text)];
    private readonly string[] _value = [.. Words.In(Value ?? "").Select(w => w.Text)];

    /// <summary>The text is an exact substring, apart from white space, and the document is named without its extension.</summary>
    public bool IsSpan { get; init; }

    /// <summary>Whether a quote from the file at <paramref name="path"/> contains the answer.</summary>
    public bool IsShownBy(string path, string text)
    {
        if (IsSpan)
        {
            return Path.GetFileNameWithoutExtension(path) == Document
                && WithoutSpace(text).Contains(WithoutSpace(Text), StringComparison.Ordinal);
        }
        if (!path.EndsWith(Document, StringComparison.Ordinal))
        {
            return false;
        }
        var words = Words.In(text).Select(w => w.Text).ToArray();
        return Value is null
            ? words.AsSpan().IndexOf(_text) >= 0
            : _text.Concat(_value).All(words.Contains);
    }

    private static string WithoutSpace(string text) => string.Concat(text.Where(c => !char.IsWhiteSpace(c)));
}

/// <param name="Answers">Any of them is correct. Empty if the documents do not contain the answer.</param>
internal sealed record EvaluationQuestion(string Ask, ImmutableArray<ExpectedAnswer> Answers)
{
    public bool IsAnswerable => Answers.Length > 0;

    /// <summary>The documents do not cover the subject. Other unanswerable questions are near misses.</summary>
    public bool IsOffTopic { get; init; }

    public bool IsAnsweredBy(string path, string text) => Answers.Any(a => a.IsShownBy(path, text));
}

/// <summary>A folder of documents with questions, used either to fit the weights or to measure accuracy.</summary>
internal sealed record EvaluationCollection(string Name, string Folder, string Use, ImmutableArray<EvaluationQuestion> Questions)
{
    public const string Calibration = "calibration";
    public const string Result = "result";

    private static readonly JsonSerializerOptions Options = new() { PropertyNameCaseInsensitive = true };

    /// <summary>The collections of the checkout that contains the program or the working directory.</summary>
    public static string DefaultRoot => FindRoot(AppContext.BaseDirectory, Environment.CurrentDirectory);

    public static string FindRoot(params string[] starts) =>
        starts.SelectMany(Ancestors).Select(f => Path.Combine(f, "samples", "Rag", "Evaluation", "collections"))
            .FirstOrDefault(Directory.Exists)
        ?? throw MiniMilvusException.Invalid(
            "The collections for --eval and --calibrate are not installed with the tool. Run this command in a checkout of the "
            + "MiniMilvus repository. To measure your own questions, pass --eval-folder FOLDER without --calibrate.");

    /// <summary>The questions are stored beside their folder, so that they are not indexed with the documents.</summary>
    public static IReadOnlyList<EvaluationCollection> LoadAll(string root) =>
        [.. Directory.GetFiles(root, "*.json").Order(StringComparer.Ordinal).Select(Load)];

    public static IEnumerable<string> Ancestors(string? folder) =>
        folder is null ? [] : Ancestors(Path.GetDirectoryName(folder)).Prepend(folder);

    private static EvaluationCollection Load(string file)
    {
        var folder = Path.ChangeExtension(file, null);
        using var json = JsonDocument.Parse(File.ReadAllBytes(file));
        var questions = json.RootElement.GetProperty("questions").EnumerateArray()
            .Select(q => new EvaluationQuestion(q.GetProperty("ask").GetString()!, Answers(q.GetProperty("answer"))));
        return new EvaluationCollection(Path.GetFileName(folder), folder, json.RootElement.GetProperty("use").GetString()!, [.. questions]);
    }

    private static ImmutableArray<ExpectedAnswer> Answers(JsonElement answer) => answer.ValueKind switch
    {
        JsonValueKind.Null => [],
        JsonValueKind.Array => [.. answer.EnumerateArray().Select(Answer)],
        _ => [Answer(answer)],
    };

    private static ExpectedAnswer Answer(JsonElement answer) => answer.Deserialize<ExpectedAnswer>(Options)!;
}
