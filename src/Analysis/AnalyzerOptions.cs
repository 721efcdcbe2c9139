using System.Text.Json;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Analysis;

/// <summary>A JSON value within an analyzer's parameters. Accessors throw Invalid with the value's path.</summary>
internal sealed class AnalyzerOptions(JsonElement json, string path)
{
    private const int QuotedLengthMax = 200;
    private const int WordLengthMax = 255;

    public static AnalyzerOptions Parse(string text, string path)
    {
        try
        {
            var json = JsonElement.Parse(text, new JsonDocumentOptions { AllowDuplicateProperties = false });
            using var discard = new Utf8JsonWriter(Stream.Null);
            json.WriteTo(discard); // Decodes every string, so that an escaped lone surrogate fails here.
            return new AnalyzerOptions(json, path);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw MiniMilvusException.Invalid($"{path}: expected a JSON object, found {Shorten(text)}: {e.Message}");
        }
    }

    public string Json => json.GetRawText();

    public bool IsText => json.ValueKind == JsonValueKind.String;

    public AnalyzerOptions? Find(string name) =>
        AsObject().TryGetProperty(name, out var value) ? new AnalyzerOptions(value, $"{path}.{name}") : null;

    public AnalyzerOptions Get(string name) => Find(name) ?? throw Unexpected($"the option {name}");

    public IEnumerable<(string Name, AnalyzerOptions Value)> Members() =>
        AsObject().EnumerateObject().Select(p => (p.Name, new AnalyzerOptions(p.Value, $"{path}.{p.Name}")));

    public IEnumerable<AnalyzerOptions> Items() => json.ValueKind == JsonValueKind.Array
        ? json.EnumerateArray().Select((item, i) => new AnalyzerOptions(item, $"{path}[{i}]"))
        : throw Unexpected("an array");

    public string AsText() => IsText ? json.GetString()! : throw Unexpected("a string");

    /// <summary>A dictionary entry. The limit bounds the cost of a lookup.</summary>
    public string AsWord() =>
        AsText() is { Length: <= WordLengthMax } word ? word : throw Unexpected($"a word of at most {WordLengthMax} characters");

    public bool AsFlag() => json.ValueKind is JsonValueKind.True or JsonValueKind.False ? json.GetBoolean() : throw Unexpected("a boolean");

    public long AsCount() => json.ValueKind == JsonValueKind.Number && json.TryGetInt64(out var count) && count >= 0
        ? count
        : throw Unexpected("a non-negative integer");

    /// <summary>An empty object at the same path: the options of a component that is given by its name alone.</summary>
    public AnalyzerOptions WithoutMembers() => Parse("{}", path);

    public void RejectOtherThan(IEnumerable<string> options)
    {
        if (Members().Select(m => m.Name).Except(options).FirstOrDefault() is { } other)
        {
            throw Unsupported("option", other, options);
        }
    }

    public MiniMilvusException Unexpected(string expected) =>
        MiniMilvusException.Invalid($"{path}: expected {expected}, found {Shorten(json.GetRawText())}");

    public MiniMilvusException Unsupported(string kind, string name, IEnumerable<string> expected) => MiniMilvusException.Invalid(
        ErrorReason.NotSupported, $"{path}: unsupported {kind}: {Shorten(name)}; expected one of {string.Join(", ", expected)}");

    private JsonElement AsObject() => json.ValueKind == JsonValueKind.Object ? json : throw Unexpected("a JSON object");

    private static string Shorten(string text) =>
        text.Length <= QuotedLengthMax ? text : string.Concat(text.EnumerateRunes().Take(QuotedLengthMax)) + "...";
}
