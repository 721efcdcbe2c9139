using System.Globalization;
using System.Text;
using System.Text.Json;
using MiniMilvus.Client;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Mcp;

/// <summary>
/// Translates a tool's filter arguments into a filter of the database, which applies it before it ranks:
/// <code>
/// path "2024/*.md", properties {"tags": "tax"}   path like "2024/%.md" and json_contains(properties["tags"], "tax")
/// </code>
/// </summary>
internal sealed record FileFilter(
    string? Path = null, string? ModifiedAfter = null, string? ModifiedBefore = null, Dictionary<string, JsonElement>? Properties = null)
{
    private const int FolderWildcardsMax = 4;
    private static readonly string[] DateFormats = ["yyyy-MM-dd", "yyyy-MM-dd'T'HH:mmK", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK"];

    public bool IsEmpty() => $"{Path}{ModifiedAfter}{ModifiedBefore}".Length == 0 && Properties is not { Count: > 0 };

    /// <summary>Never selects a row outside the scope.</summary>
    public async Task<string> ToExpressionAsync(Scope scope, FileQueries queries, CancellationToken ct)
    {
        var files = PathAndDateConditions(scope);
        var wanted = (Properties ?? [])
            .SelectMany(p => ValuesOf(p.Key, p.Value), (p, value) => (Key: PropertySpelling.KeyOf(p.Key), Value: value)).ToList();
        if (wanted.Count == 0)
        {
            return files;
        }
        List<string> alternatives = [string.Join(" and ", wanted.Select(p => Has(p.Key, p.Value)))];
        // A property that was too large for its column is compared here, and a matching file is selected by its path.
        var isOmitted = wanted.Select(p => p.Key).Append(PassageRow.AnyKey).Select(key => Has(PassageRow.OmittedKeys, key));
        foreach (var file in await queries.ListAsync($"{files} and ({string.Join(" or ", isOmitted)})", ct))
        {
            if (await queries.TextAsync(file, ct) is { Length: > 0 } text
                && PassageRow.Normalize(DocumentReader.Read(".md", Encoding.UTF8.GetBytes(text)).Properties) is var all
                && wanted.TrueForAll(p => all[p.Key].Contains(p.Value)))
            {
                alternatives.Add(
                    $"{PassageSchema.Source} == {Filter.Quote(file.Source)} and {PassageSchema.Path} == {Filter.Quote(file.Path)}");
            }
        }
        return $"{files} and ({string.Join(" or ", alternatives)})";

        static string Has(string key, string value) =>
            $"json_contains({PassageSchema.Properties}[{Filter.Quote(key)}], {Filter.Quote(value)})";
    }

    private string PathAndDateConditions(Scope scope)
    {
        var sources = scope.Sources.Select(s => $"({PassageSchema.Source} == {Filter.Quote(s.Id)}{PathCondition(s)})");
        List<string> conditions = [$"({string.Join(" or ", sources.DefaultIfEmpty($"{PassageSchema.Ordinal} < 0"))}){scope.Restriction}"];
        if (ModifiedAfter is { Length: > 0 })
        {
            conditions.Add($"{PassageSchema.Modified} >= {SecondsOf("modifiedAfter", ModifiedAfter)}");
        }
        if (ModifiedBefore is { Length: > 0 })
        {
            conditions.Add($"{PassageSchema.Modified} < {SecondsOf("modifiedBefore", ModifiedBefore)}");
        }
        return string.Join(" and ", conditions);
    }

    private string PathCondition(Source source)
    {
        if (FileNames.Within(source, Path ?? "") is not { Length: > 0 } relative)
        {
            return "";
        }
        var parts = relative.Split("**/").Select(part => Filter.EscapeLike(part).Replace('*', '%').Replace('?', '_')).ToList();
        if (parts.Count > FolderWildcardsMax + 1)
        {
            throw MiniMilvusException.Invalid($"path may contain **/ at most {FolderWildcardsMax} times.");
        }
        // "**/" stands for no folder or for several.
        var patterns = parts.Skip(1)
            .Aggregate(parts.Take(1), (heads, part) => heads.SelectMany(head => new[] { head + part, $"{head}%/{part}" }))
            .SelectMany(pattern => new[] { pattern, $"{pattern}/%" });
        return $" and ({string.Join(" or ", patterns.Select(p => $"{PassageSchema.Path} like {Filter.Quote(p)}"))})";
    }

    private static string SecondsOf(string name, string date) =>
        DateTimeOffset.TryParseExact(date, DateFormats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeLocal, out var time)
            ? time.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture)
            : throw MiniMilvusException.Invalid($"{name} must be a date such as 2025-03-31 or 2025-03-31T14:00:00Z; found \"{date}\".");

    private static IEnumerable<string> ValuesOf(string key, JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Array => value.EnumerateArray().SelectMany(item => ValuesOf(key, item)),
        JsonValueKind.Object or JsonValueKind.Null => throw MiniMilvusException.Invalid(
            $"properties.{key} must be a string, a number, a Boolean or a list of them. Write a nested key as \"outer.inner\"."),
        _ => PropertySpelling.ValuesOf(key, value.ToString()),
    };
}
