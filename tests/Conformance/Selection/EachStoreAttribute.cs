namespace MiniMilvus.Conformance.Selection;

/// <summary>
/// A test of the log that also shows whether a store serves it. Together these tests ask all of a store that the log asks, under takeovers
/// and deletions too.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class EachStoreAttribute : Attribute;
