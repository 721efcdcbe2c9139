namespace MiniMilvus.Host.Tests.RouteReference;

/// <summary>A member of a request body, or of an object in it.</summary>
internal sealed record RouteMember(string Name, MemberType Type, bool IsRequired)
{
    /// <summary>The member without which the route does not read this one, in Markdown.</summary>
    public string? Condition { get; init; }

    /// <summary>The required member that may be omitted if this one is present.</summary>
    public string? Replaces { get; init; }

    /// <summary>The members of its object. Empty if it has none, or if its keys are parameters or the user's own.</summary>
    public IReadOnlyList<RouteMember> Members { get; init; } = [];
}
