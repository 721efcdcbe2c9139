using System.Text.RegularExpressions;

namespace MiniMilvus.VectorData.Mapping;

/// <summary>
/// Maps any name to one that Milvus accepts: <c>data-app</c> is stored as <c>_enc_data_2Dapp</c>. Valid names are unchanged, so an
/// encoded name is necessarily a second name for the same collection. The prefix keeps that from happening by accident.
/// </summary>
internal static partial class StoredNames
{
    private const string Prefix = "_enc_";

    public static string OfCollection(string name) => ValidName().IsMatch(name) ? name : Encode(name);

    /// <summary>A filter would read a field named true or false as a constant.</summary>
    public static string OfField(string name) => bool.TryParse(name, out _) ? Encode(name) : OfCollection(name);

    /// <summary>The inverse of <see cref="OfCollection"/>. A name that only resembles an encoded one is returned unchanged.</summary>
    public static string DecodeCollection(string stored)
    {
        if (!stored.StartsWith(Prefix, StringComparison.Ordinal))
        {
            return stored;
        }

        var name = EscapeSequence().Replace(stored[Prefix.Length..], m => $"{(char)Convert.ToUInt16(m.Groups["hex"].Value, 16)}");
        return !string.IsNullOrWhiteSpace(name) && OfCollection(name) == stored ? name : stored;
    }

    private static string Encode(string name) =>
        Prefix + string.Concat(name.Select(c => char.IsAsciiLetterOrDigit(c) ? $"{c}" : c <= 0xFF ? $"_{(int)c:X2}" : $"_u{(int)c:X4}"));

    [GeneratedRegex(@"^[A-Za-z_][A-Za-z0-9_]*\z")]
    private static partial Regex ValidName();

    [GeneratedRegex("_(?<hex>[0-9A-F]{2})|_u(?<hex>[0-9A-F]{4})")]
    private static partial Regex EscapeSequence();
}
