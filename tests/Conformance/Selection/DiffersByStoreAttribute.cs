namespace MiniMilvus.Conformance.Selection;

/// <summary>
/// The log of this class runs by the same code as that of another class, on a slower store. So ordinary runs take its tests with an
/// <see cref="EachStoreAttribute"/> alone; all run with MINIMILVUS_LONG=1, and on a bucket that MINIMILVUS_TEST_S3 names.
/// </summary>
[AttributeUsage(AttributeTargets.Class)]
public sealed class DiffersByStoreAttribute : Attribute;
