using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using MiniMilvus.Client;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Store;

/// <summary>The JSON in the column <see cref="PassageSchema.Blocks"/>. Earlier versions stored only the array of blocks.</summary>
/// <param name="Blocks">Kind, start, length, level, page and line of each block; 0 means no page or line.</param>
/// <param name="CleanText">Null if it equals the passage's text.</param>
/// <param name="HiddenBlocks">The indexes of the hidden blocks, or null if there are none. Likewise for the units.</param>
internal sealed record PassageLayout(
    int[][] Blocks, int CleanStart, string? CleanText, int? Line, string? Warning = null, IReadOnlyList<string>? Columns = null,
    string? DetectedEncoding = null, int[]? HiddenBlocks = null, int[]? HiddenUnits = null)
{
    /// <summary>A filter. The clean text cannot match it, because its quotes are escaped.</summary>
    public static readonly string HasRemark = $"({Has(nameof(Warning))} or {Has(nameof(DetectedEncoding))})";

    private static readonly JsonSerializerOptions Options = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    };

    public static string Encode(Passage passage) => JsonSerializer.Serialize(
        new PassageLayout(
            [.. passage.Blocks.Select(b => new[] { (int)b.Kind, b.Start, b.Length, b.Level, b.Page ?? 0, b.Line ?? 0 })],
            passage.CleanStart, passage.CleanText == passage.Text ? null : passage.CleanText, passage.Line, passage.Warning,
            passage.Columns, passage.DetectedEncoding,
            IndexesOf(passage.Blocks, block => block.IsHidden), IndexesOf(passage.Units, unit => unit.IsHidden)),
        Options);

    /// <summary>Completes a passage that was read from the other columns.</summary>
    public static Passage Decode(string column, Passage passage)
    {
        var layout = column is ['[', ..]
            ? new PassageLayout(JsonSerializer.Deserialize<int[][]>(column, Options)!, passage.Start, null, null)
            : JsonSerializer.Deserialize<PassageLayout>(column, Options)!;
        return passage with
        {
            Blocks = [.. layout.Blocks
                .Select(b => new TextBlock((TextBlockKind)b[0], b[1], b[2], b[3], b[4] == 0 ? null : b[4], b[5] == 0 ? null : b[5]))
                .Select((block, i) => block with { IsHidden = layout.HiddenBlocks?.Contains(i) == true })],
            Units = [.. passage.Units.Select((unit, i) => unit with { IsHidden = layout.HiddenUnits?.Contains(i) == true })],
            CleanStart = layout.CleanStart, CleanText = layout.CleanText ?? passage.Text, Line = layout.Line,
            Warning = layout.Warning, Columns = layout.Columns, DetectedEncoding = layout.DetectedEncoding,
        };
    }

    private static int[]? IndexesOf<T>(IEnumerable<T> items, Func<T, bool> matches) =>
        items.Any(matches) ? [.. items.Index().Where(item => matches(item.Item)).Select(item => item.Index)] : null;

    private static string Has(string member) => $"{PassageSchema.Blocks} like {Filter.Quote($"%\"{member}\":%")}";
}
