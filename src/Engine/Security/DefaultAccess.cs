namespace MiniMilvus.Host.Security;

/// <summary>Whom a server serves until <see cref="SecurityOptions.AuthorizationEnabled"/> is set to either value.</summary>
public enum DefaultAccess
{
    /// <summary>The account that runs the server, and on Linux also root.</summary>
    Owner,

    /// <summary>Every account of this machine.</summary>
    Machine,

    /// <summary>Everybody who can connect, on any address. It does not apply if a root password is set.</summary>
    Everybody,
}
