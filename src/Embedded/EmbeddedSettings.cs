using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Host;

namespace MiniMilvus.Embedded;

/// <summary>Validates settings as the server does, and rejects those that would have no effect without a port.</summary>
internal static class EmbeddedSettings
{
    private static readonly string[] s_topLevel =
    [
        nameof(HostOptions.MemoryBytesMax), nameof(HostOptions.AllowUnlockedDataFolder), nameof(HostOptions.StorageType),
        nameof(HostOptions.MetaType),
    ];

    private static readonly string[] s_serverSections = ["Common:Security:", "Tls:", "LogStore:"];

    public static HostOptions Bind(string folder, IEnumerable<KeyValuePair<string, string?>> settings)
    {
        // IConfiguration.AsEnumerable also lists the sections themselves, without a value.
        var given = settings.Where(s => s.Value is not null).ToList();
        var options = given.Count == 0 ? new HostOptions() : Settings.Of(given, "options").Options;
        if (given.Select(s => s.Key).FirstOrDefault(IsForServersOnly) is { } key)
        {
            throw MiniMilvusException.Invalid($"setting {key}: does not apply to an embedded database; use `minimilvus run`");
        }

        // The log's retention protects nodes in other processes, and an embedded database has none.
        var retainsLog = given.Exists(s => s.Key.Equals("Woodpecker:Logstore:RetentionPolicy:TTL", StringComparison.OrdinalIgnoreCase));
        var log = retainsLog ? options.Woodpecker : options.Woodpecker with { RetentionTime = TimeSpan.Zero };
        return options with { DataFolder = folder, Woodpecker = log };
    }

    private static bool IsForServersOnly(string key) => key.Contains(':', StringComparison.Ordinal)
        ? s_serverSections.Any(section => key.StartsWith(section, StringComparison.OrdinalIgnoreCase))
        : !s_topLevel.Contains(key, StringComparer.OrdinalIgnoreCase);
}
