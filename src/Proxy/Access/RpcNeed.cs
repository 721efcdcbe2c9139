namespace MiniMilvus.Proxy.Access;

/// <summary>The databases on which a grant must have been made to count for an RPC. A grant on <c>*</c> always counts.</summary>
internal enum GrantScope
{
    /// <summary>The database that the request addresses.</summary>
    Database,

    /// <summary>For RPCs that can affect any database: also <c>default</c>, where clients record a grant that names none.</summary>
    Server,

    /// <summary>Any database: the RPC changes no database and discloses nothing that the user may not see.</summary>
    Any,
}

/// <summary>What a user needs for an RPC.</summary>
/// <param name="Privilege">Empty if any grant in scope is enough; with <see cref="GrantScope.Any"/>, if logging in is enough.</param>
/// <param name="Object">Collection, Global or User.</param>
internal readonly record struct RpcNeed(string Privilege, string Object, GrantScope Scope)
{
    public const string Collection = "Collection";
    public const string Global = "Global";
    public const string User = "User";

    /// <summary>Whether a grant on one collection counts. Milvus gives some such privileges the type Global.</summary>
    public bool IsOnCollection => Object == Collection || Describes;

    /// <summary>Whether every other privilege on a collection includes this one.</summary>
    public bool Describes => Privilege is "DescribeCollection" or "DescribeAlias" or "ListAliases" or "IndexDetail";
}
