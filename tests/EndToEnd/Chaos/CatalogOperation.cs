namespace MiniMilvus.EndToEnd.Chaos;

internal enum CatalogVerb
{
    /// <summary>Creates, changes or drops an alias or a user.</summary>
    Set,

    /// <summary>A request through an alias reached this collection, or a login with this password was accepted.</summary>
    Found,

    /// <summary>A login with this password was denied.</summary>
    Denied,
}

/// <summary>A change or a use of an alias or a user, as its client saw it.</summary>
/// <param name="Value">The collection of an alias or the password of a user. Null if the alias or user does not exist.</param>
internal sealed record CatalogOperation(string Client, CatalogVerb Verb, string Name, string? Value, TimeSpan Begin)
{
    public TimeSpan End { get; init; }

    public Outcome Outcome { get; init; }

    public string Error { get; init; } = "";

    public override string ToString() =>
        $"{Begin.TotalSeconds:0.000}-{End.TotalSeconds:0.000} s, {Client}: {Verb} {Name} = {Value ?? "none"} {Outcome} {Error}".TrimEnd();
}
