using MiniMilvus.Host.Security;
using MiniMilvus.Maintenance.Commands;

namespace MiniMilvus.Host.Cli;

internal static class Commands
{
    /// <summary>The context of a command that runs in this process, with the certificates that its settings name.</summary>
    public static CommandContext Of(HostOptions options, TextWriter output) =>
        new(options, output) { Tls = RoleTls.Load(options, TimeProvider.System) };
}
