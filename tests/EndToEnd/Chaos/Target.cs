namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>The proxies that a workload uses, and what they promise at the moment.</summary>
internal sealed record Target(IReadOnlyList<Uri> Proxies)
{
    /// <summary>Null if the proxies require no login.</summary>
    public Credentials? Login { get; init; }

    /// <summary>Clients pause while their proxy is not in use. Otherwise their failed writes would leave most keys in doubt.</summary>
    public Func<Uri, bool> IsInUse { get; init; } = _ => true;

    /// <summary>Names the process at an address, differently after each restart. Null if its Bounded reads may go back in time.</summary>
    public Func<Uri, string?> ProcessAt { get; init; } = _ => null;
}

internal sealed record Credentials(string User, string Password);
