using System.Collections.Immutable;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Library;

/// <param name="IsFailure">False if the files are left out on purpose.</param>
/// <param name="Paths">Relative to the source. An excluded folder is one path that ends in a slash.</param>
internal sealed record SkippedGroup(string Reason, bool IsFailure, ImmutableArray<string> Paths);

/// <summary>The reasons why files are not indexed. The readers add their own.</summary>
internal static class SkippedFiles
{
    public const string Hidden = "hidden", Ignored = "ignored by Git", BuildOutput = "build output or dependencies";
    public const string Backup = "an editor's lock or backup file", Store = "the store's own folder", Link = "a symbolic link";
    public const string Credentials = "a credentials file", PrivateKey = "contains a private key", Empty = "empty";
    public const string Encrypted = "encrypted", Denied = "no permission to read", Locked = "cannot be opened";
    public const string Unreachable = "a folder that cannot be opened", TooMany = "too many files to scan";
    public const string DiskFull = "the store's disk is nearly full", AttachedCredentials = "has credentials attached";

    /// <summary>Failures come first, and small groups before large ones, so that a shortened list keeps the rare reasons.</summary>
    public static ImmutableArray<SkippedGroup> Group(Source source) =>
    [
        .. source.Files.Where(f => f.SkippedBecause is not null).GroupBy(f => f.SkippedBecause!, f => f.Path)
            .Select(paths => new SkippedGroup(paths.Key, IsFailure(paths.Key), [.. paths]))
            .OrderBy(g => !g.IsFailure).ThenBy(g => g.Paths.Length).ThenBy(g => g.Reason, StringComparer.Ordinal),
    ];

    /// <summary>Whether the path alone excludes a file or folder, so that changes to its content do not matter.</summary>
    public static bool IsByPath(string? reason) => reason is Hidden or Ignored or BuildOutput or Backup or Store;

    /// <summary>An unlisted reason counts as a failure.</summary>
    public static bool IsFailure(string reason) => !IsByPath(reason) && !reason.EndsWith("files are not read", StringComparison.Ordinal)
        && reason is not (Link or Credentials or AttachedCredentials or PrivateKey or Empty or DocumentReader.WithoutText
            or DocumentReader.Binary);
}
